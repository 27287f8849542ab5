// The users of a repository in which mistakes are made and undone. A developer pushes, deletes and rolls
// back, while an operator restores and purges. Both race with retention, GC, expiry and replication.
//
// The order of all that is unknown, so there is no model of the tags. Whatever the order, a tagged image
// is complete and signed, and an image is in the repository or in the bin until it is purged or expires.

import type { Env } from "@sampan/env";
import type { ApiRestoreJob, ApiRestoreRequest, ApiTrashEntry } from "@sampan/registry/schema";
import { pick } from "../../workloads/artifacts/manifests.ts";
import { Client } from "../client.ts";
import type { Image, Signature } from "../images.ts";
import { project, trashRetentionMs, undoRepository } from "../rules.ts";
import { Admin, binPath, jsonOf } from "./admin.ts";
import { findMissingPart, type UndoParts } from "./checks.ts";

interface Release {
  readonly image: Image;
  readonly signatures: readonly Signature[];
  readonly atMs: number;
}

const repositoryPath = `projects/${project}/repositories/${undoRepository}`;
/** The statuses of a request that lost a race, or that is repeated after it took effect. */
const lost = [404, 409];
const stepsPerDay = 4;
const recentReleases = 3;

export class UndoWorkload {
  readonly #env: Env;
  readonly #parts: UndoParts;
  readonly #client: Client;
  readonly #admin: Admin;
  readonly #releases: Release[] = [];
  readonly #purged = new Set<string>();
  /** Times between two of the developer's steps. */
  readonly #moments: string[] = [];

  constructor(env: Env, parts: UndoParts) {
    this.#env = env;
    this.#parts = parts;
    this.#client = new Client(env.clock, parts.topology.direct.build, undoRepository);
    this.#admin = new Admin(env.clock, parts.topology.sites.build);
  }

  /** In each step, all users start at about the same time. */
  async work(durationMs: number): Promise<void> {
    const { clock, random } = this.#env;
    for (let step = 0; step < stepsPerDay; step += 1) {
      await clock.sleep(2 + (random.int(2) * random.fraction() * 3 * durationMs) / stepsPerDay);
      const entry = pick(random, await this.#admin.listBin(undoRepository));
      const soon = (act: () => Promise<void>) => clock.sleep(random.fraction() * 30).then(act);
      const acts = [() => this.#develop(entry)];
      if (entry !== undefined && random.int(2) === 0) acts.push(() => this.#restore(entry));
      if (entry !== undefined && random.int(5) === 0) acts.push(() => this.#purge(entry));
      await Promise.all(acts.map(soon));
      this.#moments.push(new Date(clock.now()).toISOString());
    }
  }

  /** Call it while no user writes. */
  async inspect(): Promise<void> {
    const { problem, operations } = this.#parts;
    const client = this.#client;
    for (const { image, signatures, atMs } of this.#releases) {
      const name = `${undoRepository} ${image.name}`;
      const isAt = (reference: string) =>
        client.serves("HEAD", `manifests/${reference}`, image.digest);
      const isTagged = async () => (await isAt(image.name)) || (await isAt("latest"));
      if (await isTagged()) {
        const missing = await findMissingPart(client, [image, ...signatures]);
        if (missing !== null && (await isTagged()))
          problem(`${name} is tagged, but lacks ${missing}`);
        continue;
      }
      // A purge also removes the entries that hold its artifact as a platform or an accessory.
      const platforms = image.children.map(({ content }) => content);
      const isPurged = [image, ...platforms, ...signatures].some(({ digest }) =>
        this.#purged.has(digest),
      );
      const mayHaveExpired = this.#env.clock.now() >= atMs + trashRetentionMs;
      if (isPurged || mayHaveExpired || (await isAt(image.digest))) continue;
      const entries = await this.#admin.listBin(undoRepository);
      if (entries.some(({ digest }) => digest === image.digest))
        operations.add("checked at build: in the bin");
      else problem(`${name} was deleted, but is not in the bin`);
    }
  }

  /** Prefers the image of `entry`, which the operator may be restoring or purging. */
  async #develop(entry: ApiTrashEntry | undefined): Promise<void> {
    const { random } = this.#env;
    const recent = pick(random, this.#releases.slice(-recentReleases));
    const choice = random.int(14);
    if (recent === undefined || choice < 5) return await this.#release(recent);
    const contested = this.#releases.find(({ image }) => image.digest === entry?.digest) ?? recent;
    const { image } = random.int(3) === 0 ? contested : recent;
    if (choice < 6) await this.#push(contested);
    else if (choice < 10) {
      const reference = pick(random, [image.digest, image.digest, image.name, "latest"]);
      const { status } = await this.#client.send("DELETE", `manifests/${reference}`);
      this.#record(`delete ${status}`, reference);
    } else if (choice < 11) {
      await this.#request("delete the repository", "DELETE", repositoryPath);
    } else if (choice < 13) {
      const { header } = await this.#client.send("HEAD", "manifests/latest");
      const json = { expected_digest: header("docker-content-digest") ?? "" };
      await this.#request("roll back", "POST", `${repositoryPath}/tags/latest/rollback`, json);
    } else await this.#runJob("go back in time", { at: pick(random, this.#moments) ?? "" });
  }

  /** An index may share a platform with an earlier one. */
  async #release(earlier: Release | undefined): Promise<void> {
    const { clock, random } = this.#env;
    const { images } = this.#parts;
    const image = images.image("r", earlier?.image.children[0]);
    const signatures = [
      images.signature(image.root, random.int(2) === 0 ? "cosign tag" : "referrer"),
      ...image.children.slice(0, 1).map((platform) => images.signature(platform, "referrer")),
    ];
    const release = { image, signatures, atMs: clock.now() };
    this.#releases.push(release);
    await this.#push(release);
  }

  async #push({ image, signatures }: Release): Promise<void> {
    // An image that has only `latest` is untagged after the next push.
    if (this.#env.random.int(4) > 0) await this.#client.push(image, image.name);
    await this.#client.push(image, "latest");
    for (const each of signatures) await this.#client.push(each, each.tag ?? each.digest);
    this.#record("push", `${image.name} ${image.digest}`);
  }

  async #restore({ id, cause }: ApiTrashEntry): Promise<void> {
    const asJob = this.#env.random.int(2) === 0;
    if (asJob && cause.type === "retention") {
      await this.#runJob("undo a retention run", { retention_execution: cause.execution_id ?? 0 });
    } else if (asJob && cause.type === "repository-deletion") {
      await this.#runJob("restore the repository", {});
    } else await this.#request("restore", "POST", `${binPath}/restore`, { id });
  }

  async #purge({ id, digest }: ApiTrashEntry): Promise<void> {
    this.#purged.add(digest);
    await this.#request("purge", "DELETE", `${binPath}/entries/${id}`);
  }

  async #request(name: string, method: string, path: string, json?: object): Promise<void> {
    const { status, body } = await this.#admin.send(method, path, json, lost);
    this.#record(`${name} ${status}`, `${path} ${body}`);
  }

  async #runJob(name: string, selection: ApiRestoreRequest): Promise<void> {
    const request = { repository: `${project}/${undoRepository}`, ...selection };
    const started = await this.#admin.send("POST", "restores", request, lost);
    const { id } = jsonOf<Partial<ApiRestoreJob>>(started);
    const jobs = await this.#admin.awaitRestores(project);
    if (jobs === null) return this.#parts.problem(`the job to ${name} does not finish`);
    const job = jobs.find((each) => each.id === id);
    this.#record(`${name} ${job?.status ?? started.status}`, JSON.stringify(job));
  }

  #record(operation: string, detail = ""): void {
    this.#parts.operations.add(`undo: ${operation}`);
    this.#env.log.info(`undo: ${operation}`, { detail });
  }
}
