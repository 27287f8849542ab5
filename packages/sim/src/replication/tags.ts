// The users of the replication simulation, and the checks of the tags that they write. Each writing site
// has a repository whose tags only it writes. All of them race for the tags of one shared repository.

import type { Env } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { computeDigest, type Digest, type RepositoryName, type Tag } from "@sampan/oci/model";
import { findBlob, statManifest } from "@sampan/registry/meta";
import { Count } from "../count.ts";
import { buildImage, buildIndex, type Manifest } from "../workloads/artifacts/manifests.ts";
import { TagHistory, type TagValue } from "./history.ts";
import type { Site } from "./site.ts";

interface Artifact {
  readonly root: Manifest;
  readonly children: readonly Manifest[];
}

interface WrittenTag {
  readonly repository: RepositoryName;
  readonly tag: Tag;
  /** Null for a shared tag. */
  readonly owner: { readonly site: Site; readonly history: TagHistory } | null;
  /** What may be pushed again. Shared tags have one list, so they often point at the same digest. */
  readonly used: Artifact[];
}

const tagNames = ["latest", "stable"] as Tag[];

export class Tags {
  readonly operations = new Count();
  readonly #env: Env;
  readonly #problem: (text: string) => void;
  readonly #tags: WrittenTag[];
  readonly #artifacts = new Map<string, Artifact>();
  #serial = 0;
  /** The history of the first shared tag, from `writeLast` on. */
  #last: TagHistory | null = null;

  constructor(env: Env, writers: readonly Site[], problem: (text: string) => void) {
    this.#env = env;
    this.#problem = problem;
    const used: Artifact[] = [];
    this.#tags = tagNames.flatMap((tag) => [
      { repository: "library/shared" as RepositoryName, tag, owner: null, used },
      ...writers.map((site) => ({
        repository: `library/${site.name}` as RepositoryName,
        tag,
        owner: { site, history: new TagHistory() },
        used: [],
      })),
    ]);
  }

  /** Makes one random write at the site. Calls for one site must not overlap. */
  async write(site: Site): Promise<void> {
    const { random } = this.#env;
    const writable = this.#tags.filter(({ owner }) => owner === null || owner.site === site);
    const tag = writable[random.int(writable.length)] as WrittenTag;
    const again = tag.used.at(-1 - random.int(2));
    const choice = random.int(10);
    if (choice < 2) await this.#deleteTag(site, tag);
    else if (choice < 3) await this.#deleteArtifact(site, tag);
    else await this.#push(site, tag, choice < 6 && again !== undefined ? again : this.#build(tag));
  }

  /** Moves a shared tag to a new image, which must then win everywhere, whatever the site's clock says. */
  async writeLast(site: Site): Promise<void> {
    const shared = this.#tags[0] as WrittenTag;
    const artifact = this.#build(shared);
    if (!(await this.#push(site, shared, artifact))) this.#problem(`${site.name} refuses a push`);
    const history = new TagHistory();
    history.attempt(artifact.root.content.digest);
    history.acknowledge();
    this.#last = history;
  }

  /** Deletes the tag of `writeLast`. */
  deleteLast(site: Site): Promise<void> {
    this.#last?.attempt(null);
    this.#last?.acknowledge();
    return this.#deleteTag(site, this.#tags[0] as WrittenTag);
  }

  /** Checks that no tag of the site is incomplete or has gone back. */
  async inspect(site: Site): Promise<void> {
    const observers = this.#tags.map(({ owner }) => owner?.history.observe(site.name));
    await site.read(async (reader) => {
      for (const [index, tag] of this.#tags.entries()) {
        const value = await digestAt(reader, tag);
        const what = `${nameOf(tag)} at ${site.name}`;
        if (observers[index]?.(value) === false) this.#problem(`${what} went back to ${value}`);
        if (value !== null && !(await this.#isComplete(reader, tag, value))) {
          this.#problem(`${what} points at the incomplete ${value}`);
        }
      }
    });
  }

  /** Checks the tags after replication has finished. */
  async checkSettled(sites: readonly Site[]): Promise<void> {
    for (const tag of this.#tags) {
      const values: TagValue[] = [];
      for (const site of sites) values.push(await this.#pull(site, tag));
      const [value = null] = values;
      const history = tag === this.#tags[0] ? this.#last : tag.owner?.history;
      if (new Set(values).size > 1) {
        const each = sites.map(({ name }, index) => `${values[index]} at ${name}`);
        this.#problem(`${nameOf(tag)} differs between the sites: ${each.join(", ")}`);
      } else if (history?.mayEndAt(value) === false) {
        this.#problem(`${nameOf(tag)} ended at ${value}, which is not its last acknowledged value`);
      }
      this.operations.add(`in the end: ${value === null ? "absent" : "equal"} tag`);
    }
  }

  #build({ used }: WrittenTag): Artifact {
    const { random } = this.#env;
    const image = (): Manifest => {
      for (;;) {
        this.#serial += 1;
        const built = buildImage(random, this.#serial);
        if (built.foreign === null) return built;
      }
    };
    const children = random.int(5) === 0 ? [image(), image()] : [];
    const root = children.length === 0 ? image() : buildIndex(children, this.#serial);
    const artifact = { root, children };
    used.push(artifact);
    this.#artifacts.set(root.content.digest, artifact);
    return artifact;
  }

  async #push(site: Site, tag: WrittenTag, { root, children }: Artifact): Promise<boolean> {
    const base = `/v2/${tag.repository}`;
    const put = (reference: string, { content }: Manifest) => {
      const asked = { headers: { "content-type": content.mediaType }, body: content.bytes };
      return site.request("PUT", `${base}/manifests/${reference}`, asked);
    };
    // If one of these fails, the registry refuses the last request.
    for (const { digest, bytes } of [root, ...children].flatMap(({ blobs }) => blobs)) {
      await site.request("POST", `${base}/blobs/uploads/?digest=${digest}`, { body: bytes });
    }
    for (const child of children) await put(child.content.digest, child);
    const operation = { name: "push", site, tag, value: root.content.digest };
    return this.#record(operation, () => put(tag.tag, root));
  }

  async #deleteTag(site: Site, tag: WrittenTag): Promise<void> {
    await this.#record({ name: "delete a tag", site, tag, value: null }, () =>
      site.request("DELETE", `/v2/${tag.repository}/manifests/${tag.tag}`),
    );
  }

  async #deleteArtifact(site: Site, tag: WrittenTag): Promise<void> {
    const digest = await site.read((reader) => digestAt(reader, tag));
    if (digest === null) return;
    await this.#record({ name: "delete an artifact", site, tag, value: null }, () =>
      site.request("DELETE", `/v2/${tag.repository}/manifests/${digest}`),
    );
  }

  async #record(
    { name, site, tag, value }: { name: string; site: Site; tag: WrittenTag; value: TagValue },
    request: () => ReturnType<Site["request"]>,
  ): Promise<boolean> {
    tag.owner?.history.attempt(value);
    const status = (await request())?.status ?? "no response";
    this.operations.add(`${name} ${status}`);
    this.#env.log.info(name, { site: site.name, tag: nameOf(tag), value, status });
    const isAcknowledged = status === 201 || status === 202;
    if (isAcknowledged) tag.owner?.history.acknowledge();
    return isAcknowledged;
  }

  #partsOf(digest: string): readonly Manifest[] {
    const artifact = this.#artifacts.get(digest);
    if (artifact === undefined) this.#problem(`a tag points at ${digest}, which nobody tagged`);
    return artifact === undefined ? [] : [artifact.root, ...artifact.children];
  }

  async #isComplete(reader: Reader, { repository }: WrittenTag, root: Digest): Promise<boolean> {
    for (const { content, blobs } of this.#partsOf(root)) {
      const reference = { type: "digest", digest: content.digest } as const;
      if ((await statManifest(reader, repository, reference)) === null) return false;
      for (const { digest } of blobs) {
        if ((await findBlob(reader, repository, digest)) === null) return false;
      }
    }
    return true;
  }

  /** Downloads everything that the tag references, and returns its digest. */
  async #pull(site: Site, tag: WrittenTag): Promise<TagValue> {
    const download = async (path: string): Promise<TagValue> => {
      const answer = await site.request("GET", `/v2/${tag.repository}/${path}`);
      if (answer?.status === 200) return computeDigest(answer.body);
      if (answer?.status !== 404) this.#problem(`${site.name} fails to serve ${path}`);
      return null;
    };
    const root = await download(`manifests/${tag.tag}`);
    for (const { content, blobs } of root === null ? [] : this.#partsOf(root)) {
      for (const each of [content, ...blobs]) {
        const path = `${each === content ? "manifests" : "blobs"}/${each.digest}`;
        if ((await download(path)) === each.digest) continue;
        this.#problem(`${nameOf(tag)} at ${site.name} lacks ${path}`);
      }
    }
    return root;
  }
}

function nameOf({ repository, tag }: WrittenTag): string {
  return `${repository}:${tag}`;
}

async function digestAt(reader: Reader, { repository, tag }: WrittenTag): Promise<Digest | null> {
  return (await statManifest(reader, repository, { type: "tag", tag }))?.digest ?? null;
}
