// Artifacts: clients push images, multi-platform indexes, accessories and foreign layers into the same
// repositories, and delete tags, manifests and blobs, while garbage collection runs. The invariants:
//
// - Every manifest that exists, tagged or not, can be pulled completely (pull.ts).
// - A tag, and the accessories of a tagged artifact, stay until a client removes them (pull.ts).
// - An index is accepted if its children were pushed within the grace period (`#pushIndex`).
// - An accessory does not outlive its subject and the next garbage collection (final-check.ts).

import type { Clock, Random } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { Count, type Tally } from "../../count.ts";
import type { RegistryClient } from "../push-pull/client.ts";
import type { Distribution } from "../registry-client.ts";
import type { StepResult, Workload } from "../workload.ts";
import { finalCheck } from "./final-check.ts";
import { GarbageCollection } from "./garbage-collection.ts";
import {
  buildCosignAccessory,
  buildImage,
  buildIndex,
  buildReferrer,
  cosignForms,
  pick,
} from "./manifests.ts";
import {
  type Artifact,
  graceMs,
  hasDeletedOwner,
  mayBeDeleted,
  nameOf,
  Repository,
  type Tag,
  treeOf,
} from "./model.ts";
import { pullArtifact, pullTag } from "./pull.ts";
import {
  deleteArtifact,
  deleteBlob,
  deleteTag,
  ensureBlob,
  head,
  manifestPath,
  pushArtifact,
} from "./push.ts";

export interface ArtifactsDeps {
  readonly project: string;
  /** Returns the store of the running registry. */
  store(): Store;
  problem(text: string): void;
}

type Step = (client: RegistryClient, repository: Repository) => Promise<StepResult>;

const tagsPerRepository = 8;
const childrenMax = 3;
/** Clients mostly choose among this many of the newest artifacts, because most older ones are gone. */
const recentArtifacts = 8;
/** The longest pause between the last child and the index. A collection fits into it. */
const indexPauseMsMax = 4_000;
/** Two requests that race start at most this far apart. */
const raceMsMax = 40;
const livenessAttempts = 20;
const idle: StepResult = { operation: "wait", outcome: "nothing to do" };

export class Artifacts implements Workload<Distribution> {
  readonly name = "artifacts";
  readonly #clock: Clock;
  readonly #deps: ArtifactsDeps;
  readonly #repositories: readonly [Repository, Repository];
  readonly #collection: GarbageCollection;
  readonly #observed = new Count();
  #serial = 0;
  /** The clock of the running registry. The last checks run on the world's clock instead. */
  #registryClock: Clock;
  /** The range of errors that the registry's wall clock has had. */
  readonly #clockError = { minMs: 0, maxMs: 0 };

  /** Each step with its weight. */
  readonly #steps: readonly Step[] = weighted([
    [3, (client, repository) => this.#pushImage(client, repository)],
    [6, (client, repository) => this.#pushIndex(client, repository)],
    [5, (client, repository) => this.#attach(client, repository)],
    [1, (client, repository) => this.#uploadForeignLayer(client, repository)],
    [2, (client, repository) => this.#deleteTag(client, repository)],
    [4, (client, repository) => this.#deleteManifest(client, repository)],
    [1, (client, repository) => this.#deleteBlob(client, repository)],
    [1, () => this.#collect()],
    [4, (client, repository) => this.#pull(client, repository)],
  ]);

  /** `clock` is the world's, which never jumps. */
  constructor(clock: Clock, deps: ArtifactsDeps) {
    this.#clock = clock;
    this.#registryClock = clock;
    this.#deps = deps;
    this.#repositories = [
      new Repository(clock, `${deps.project}/a`),
      new Repository(clock, `${deps.project}/b`),
    ];
    this.#collection = new GarbageCollection(deps.store, () => this.#registryClock);
  }

  /** Counts of events other than steps. */
  get observed(): Tally {
    return this.#observed.tally;
  }

  async setUp({ env }: RegistryClient): Promise<void> {
    this.#registryClock = env.clock;
    this.#sampleClock();
    for (const repository of this.#repositories) repository.endInterrupted();
  }

  step(client: RegistryClient, isQuiet: boolean): Promise<StepResult> {
    const { random } = client.env;
    const repository = this.#repositories[random.int(4) === 0 ? 1 : 0];
    const step = isQuiet ? undefined : pick(random, this.#steps);
    return step === undefined ? this.#pull(client, repository) : step(client, repository);
  }

  async check(client: RegistryClient): Promise<readonly string[]> {
    const errorMs = this.#sampleClock();
    const problems = await finalCheck(client, {
      repositories: this.#repositories,
      collection: this.#collection,
      store: this.#deps.store(),
      collectsEverything: errorMs === this.#clockError.maxMs,
      observed: this.#observed,
    });
    return problems.map((text) => `artifacts: ${text}`);
  }

  /** Checks that the registry accepts an index again once the faults have stopped. */
  async proveLive(client: RegistryClient): Promise<readonly string[]> {
    let outcome = "";
    for (let attempt = 0; attempt < livenessAttempts; attempt += 1) {
      outcome = (await this.#pushIndex(client, this.#repositories[0])).outcome;
      if (outcome === "201") return [];
      await client.env.clock.sleep(1_000);
    }
    return [`artifacts: the registry no longer accepts an index: ${outcome}`];
  }

  async #pushImage(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { random } = client.env;
    const image = this.#chooseImage(random, repository);
    const tag = random.int(3) === 0 ? null : chooseTag(random, repository);
    const operation = `push an image by ${tag === null ? "digest" : "tag"}`;
    return { operation, outcome: await this.#push(client, image, tag) };
  }

  /** Pushes the children by digest and then the index by tag, as `skopeo copy --all` does. */
  async #pushIndex(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { clock, random } = client.env;
    const operation = "push an index";
    const index = this.#chooseIndex(random, repository);
    const below = [...new Set(treeOf(index).slice(1).reverse())];
    // Some clients skip a child that exists. Nothing protects such a child until the index arrives.
    const skipsExisting = random.int(4) === 0;
    const startMs = clock.monotonic();
    for (const child of below) {
      const exists = (await head(client, manifestPath(child))) === 200;
      if (exists && skipsExisting) continue;
      if ((await this.#push(client, child, null)) !== "201") {
        return { operation, outcome: "child failed" };
      }
      this.#observed.add(`artifacts child pushed ${exists ? "again" : "for the first time"}`);
    }
    if (random.int(2) === 0) {
      await this.#collection.restart();
      await clock.sleep(random.int(indexPauseMsMax));
    }

    const victim = random.int(6) === 0 ? pick(random, below) : undefined;
    const tag = chooseTag(random, repository);
    const outcome = await this.#race(client, victim, () => this.#push(client, index, tag));
    const isProtected =
      !skipsExisting &&
      clock.monotonic() - startMs < graceMs &&
      this.#clockError.minMs === this.#clockError.maxMs &&
      !below.some((child) => mayBeDeleted(child, startMs));
    if (isProtected && (outcome === "400" || outcome === "404")) {
      this.#problem(`${nameOf(index)} was rejected (${outcome}) right after its children's push`);
    }
    return { operation, outcome };
  }

  async #attach(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { clock, random } = client.env;
    const subject = chooseArtifact(random, repository.artifacts);
    if (subject === undefined) return idle;
    const form = random.int(2) === 0 ? pick(random, cosignForms) : undefined;
    const serial = this.#nextSerial();
    const accessory = repository.add(
      form === undefined
        ? buildReferrer(subject, serial)
        : buildCosignAccessory(form.layerType, serial),
    );
    const cosignName = subject.content.digest.replace(":", "-");
    const tag = form === undefined ? null : repository.tag(`${cosignName}.${form.suffix}`);

    const sinceMs = clock.monotonic();
    const victim = random.int(6) === 0 ? subject : undefined;
    const outcome = await this.#race(client, victim, () => this.#push(client, accessory, tag));
    // Cosign can store signatures apart from their image, so the registry may keep an accessory
    // whose subject it did not have.
    if (outcome === "201" && (await head(client, manifestPath(subject))) === 200) {
      const mayOutliveSubject = subject.deletions.anySince(sinceMs) || hasDeletedOwner(subject);
      accessory.attachment = { subject, tag, sinceMs, mayOutliveSubject };
    }
    return { operation: `attach a ${accessory.kind}`, outcome };
  }

  /** Uploads a foreign layer after the image that references it. */
  async #uploadForeignLayer(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { clock, random } = client.env;
    const operation = "upload a foreign layer after its image";
    const candidates = repository.artifacts.filter(({ foreign }) => foreign?.isUploaded === false);
    const image = chooseArtifact(random, candidates);
    if (image === undefined || image.foreign === null) return idle;
    const startMs = clock.monotonic();
    if (!(await ensureBlob(client, repository, image.foreign.content))) {
      return { operation, outcome: "upload failed" };
    }
    const exists = (await head(client, manifestPath(image))) === 200;
    if (!exists || image.pushes.anySince(startMs)) return { operation, outcome: "image changed" };
    image.holdsForeign = true;
    return { operation, outcome: "201" };
  }

  async #deleteTag(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const tag = pick(client.env.random, [...repository.tags.values()]);
    if (tag === undefined) return idle;
    return { operation: "delete a tag", outcome: await deleteTag(client, tag) };
  }

  async #deleteManifest(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { random } = client.env;
    const { artifacts } = repository;
    const candidates = {
      child: artifacts.flatMap(({ children }) => children),
      subject: artifacts.flatMap(({ attachment }) => attachment?.subject ?? []),
      manifest: artifacts,
    };
    const role = pick(random, ["child", "subject", "manifest"] as const) ?? "manifest";
    const artifact = chooseArtifact(random, candidates[role]);
    if (artifact === undefined) return idle;
    return { operation: `delete a ${role}`, outcome: await deleteArtifact(client, artifact) };
  }

  async #deleteBlob(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const artifact = chooseArtifact(client.env.random, repository.artifacts);
    const blob = artifact?.foreign?.content ?? artifact?.blobs[0];
    if (blob === undefined) return idle;
    return { operation: "delete a blob", outcome: await deleteBlob(client, repository, blob) };
  }

  async #collect(): Promise<StepResult> {
    return { operation: "collect untagged", outcome: await this.#collection.restart() };
  }

  async #pull(client: RegistryClient, repository: Repository): Promise<StepResult> {
    const { random } = client.env;
    const tag = random.int(3) > 0 ? pick(random, [...repository.tags.values()]) : undefined;
    const artifact = pick(random, repository.artifacts);
    if (artifact === undefined) return idle;
    const pull = await (tag === undefined ? pullArtifact(client, artifact) : pullTag(client, tag));
    for (const problem of pull.problems) this.#problem(problem);
    const operation = `pull by ${tag === undefined ? "digest" : "tag"}`;
    return { operation, outcome: pull.outcome };
  }

  async #push(client: RegistryClient, artifact: Artifact, tag: Tag | null): Promise<string> {
    this.#sampleClock();
    const outcome = await pushArtifact(client, artifact, tag);
    this.#sampleClock();
    if (outcome === "201" && artifact.foreign !== null) {
      const state = artifact.foreign.isUploaded ? "uploaded" : "not uploaded";
      this.#observed.add(`artifacts foreign layer ${state}`);
    }
    return outcome;
  }

  /** Runs `push`, and at about the same time deletes `victim` if there is one. */
  async #race(
    client: RegistryClient,
    victim: Artifact | undefined,
    push: () => Promise<string>,
  ): Promise<string> {
    if (victim === undefined) return push();
    const { clock, random } = client.env;
    const [pushed, deleted] = await Promise.all([
      push(),
      clock.sleep(random.fraction() * raceMsMax).then(() => deleteArtifact(client, victim)),
    ]);
    this.#observed.add(`artifacts race of a push and a deletion ${pushed} ${deleted}`);
    return pushed;
  }

  /** Returns a new image, or an earlier one of any age, which may have been deleted since. */
  #chooseImage(random: Random, repository: Repository): Artifact {
    const images = repository.artifacts.filter(({ kind }) => kind === "image");
    const earlier = random.int(2) === 0 ? pick(random, images) : undefined;
    return earlier ?? repository.add(buildImage(random, this.#nextSerial()));
  }

  /** Returns a new index, or sometimes an earlier one. A new one may contain an earlier one. */
  #chooseIndex(random: Random, repository: Repository): Artifact {
    const indexes = repository.artifacts.filter(({ kind }) => kind === "index");
    const earlier = random.int(4) === 0 ? pick(random, indexes) : undefined;
    if (earlier !== undefined && random.int(2) === 0) return earlier;
    const children = new Set(earlier === undefined ? [] : [earlier]);
    for (let left = 1 + random.int(childrenMax); left > 0; left -= 1) {
      children.add(this.#chooseImage(random, repository));
    }
    if (indexes.some((index) => index.children.some((child) => children.has(child)))) {
      this.#observed.add("artifacts index that shares a child");
    }
    return repository.add(buildIndex([...children], this.#nextSerial()), [...children]);
  }

  /** The grace period of untagged manifests uses the wall clock. Returns that clock's error. */
  #sampleClock(): number {
    const errorMs = this.#registryClock.now() - this.#clock.now();
    this.#clockError.minMs = Math.min(this.#clockError.minMs, errorMs);
    this.#clockError.maxMs = Math.max(this.#clockError.maxMs, errorMs);
    return errorMs;
  }

  #nextSerial(): number {
    this.#serial += 1;
    return this.#serial;
  }

  #problem(text: string): void {
    this.#deps.problem(`artifacts: ${text}`);
  }
}

function weighted(steps: readonly (readonly [number, Step])[]): Step[] {
  return steps.flatMap(([weight, step]) => Array.from({ length: weight }, () => step));
}

function chooseTag(random: Random, repository: Repository): Tag {
  return repository.tag(`v${random.int(tagsPerRepository)}`);
}

function chooseArtifact(random: Random, artifacts: readonly Artifact[]): Artifact | undefined {
  return pick(random, random.int(4) === 0 ? artifacts : artifacts.slice(-recentArtifacts));
}
