// The last checks of a run: every entry of a recycle bin can be restored whole, and no bytes remain once
// everything is deleted and the bin is empty.

import type { Env } from "@sampan/env";
import { listStored } from "@sampan/registry/meta";
import { brokenInvariants } from "@sampan/registry/meta/invariants";
import type { ApiRestored, ApiTrashEntry } from "@sampan/registry/schema";
import type { Count } from "../../count.ts";
import type { Site } from "../../replication/site.ts";
import { Client, type Route } from "../client.ts";
import type { Artifact, Images, Signature } from "../images.ts";
import { project, type SiteName } from "../rules.ts";
import type { Topology } from "../topology.ts";
import { Admin, binPath, jsonOf } from "./admin.ts";

export interface UndoParts {
  readonly images: Images;
  readonly topology: Pick<Topology, "direct" | "sites" | "suspend">;
  readonly operations: Count;
  problem(text: string): void;
}

export class BinChecks {
  readonly #env: Env;
  readonly #parts: UndoParts;
  readonly #site: Site;
  readonly #route: Route;
  readonly #admin: Admin;

  constructor(env: Env, parts: UndoParts, site: SiteName) {
    this.#env = env;
    this.#parts = parts;
    this.#site = parts.topology.sites[site];
    this.#route = parts.topology.direct[site];
    this.#admin = new Admin(env.clock, this.#site);
  }

  /** The rules would delete what is restored, and prevent the deletion of everything. */
  async removeRules(): Promise<void> {
    await this.#admin.send("DELETE", "retentions/1");
    await this.#admin.send("DELETE", `projects/${project}/immutabletagrules/1`);
    await this.#admin.send("PUT", "system/gc/schedule", { schedule: { type: "None" } });
  }

  async restoreAll(): Promise<void> {
    const { operations, problem } = this.#parts;
    const { name } = this.#site;
    const entries = await this.#admin.listBin();
    for (const entry of this.#env.random.int(2) === 0 ? entries : entries.reverse()) {
      const { id, repository, digest, cause } = entry;
      const answer = await this.#admin.send("POST", `${binPath}/restore`, { id }, [404, 409, 412]);
      const isRestored = answer.status === 200;
      if (!isRestored && Date.parse(entry.expiry_time) <= this.#env.clock.now()) continue;
      const fault = isRestored ? await this.#findMissing(entry, jsonOf(answer)) : answer.body;
      if (fault === null) operations.add(`restored at ${name}: deleted by ${cause.type}`);
      else problem(`${name} cannot restore ${repository}@${digest}: ${fault}`);
    }
    for (const broken of (await this.#site.read(brokenInvariants)) ?? [])
      problem(`${name}: ${broken}`);
  }

  async deleteAll(): Promise<void> {
    for (const { name } of await this.#admin.get<{ name: string }[]>("repositories")) {
      const [owner, ...path] = name.split("/");
      await this.#admin.send("DELETE", `projects/${owner}/repositories/${path.join("%252F")}`);
    }
  }

  async purgeAll(): Promise<void> {
    await this.#admin.send("DELETE", `${binPath}?all=true`);
  }

  async hasRecords(): Promise<boolean> {
    const records = await this.#site.read((reader) =>
      listStored(reader, { after: null, limit: 1 }),
    );
    return records?.length !== 0 || (await this.#admin.listBin()).length > 0;
  }

  /** Returns a problem if the site still stores something. */
  async findRemains(): Promise<string[]> {
    const { name, blobs } = this.#site;
    const { length } = await this.#admin.listBin();
    if (length > 0) return [`${name} still has ${length} entries in its bin`];
    return (await blobs.list(null, 1)).map(
      (blob) => `${name} is empty, but stores the blob ${blob}`,
    );
  }

  async #findMissing(entry: ApiTrashEntry, { conflicts }: ApiRestored): Promise<string | null> {
    const { images } = this.#parts;
    const repository = entry.repository.slice(project.length + 1);
    const client = new Client(this.#env.clock, this.#route, repository);
    const artifact = images.find(entry.digest);
    for (const tag of entry.tags) {
      if (conflicts.some((each) => each.tag === tag)) continue;
      if (!(await client.serves("HEAD", `manifests/${tag}`, artifact.digest))) return `tag ${tag}`;
    }
    // If only a tag was deleted, a signature that was deleted later stays deleted.
    let lacking = entry.kind === "tag" ? 0 : entry.accessory_count;
    for (const signature of images.signaturesOf(artifact)) {
      if ((await findMissingPart(client, [signature])) === null) lacking -= 1;
    }
    return lacking > 0 ? `${lacking} signatures` : await findMissingPart(client, [artifact]);
  }
}

/** Returns the path of the first manifest or blob that the site does not serve. This is not a pull. */
export async function findMissingPart(
  client: Client,
  artifacts: readonly (Artifact | Signature)[],
): Promise<string | null> {
  let missing: string | null = null;
  for (const artifact of artifacts) {
    const tag = "tag" in artifact ? artifact.tag : null;
    missing ??= await client.fetchAll("HEAD", tag ?? artifact.digest, artifact);
  }
  return missing;
}
