// `npm run crash -- undo`: kills a registry during deletions, restores, a restore job and purges. After
// each kill, whatever is listed can be pulled, and every image that was not purged is tagged or in the bin.

import { equal, ok } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { mediaTypes } from "@sampan/oci/model";
import type { ApiRestoreJob, ApiTrashEntry } from "@sampan/registry/schema";
import { eventually, waitFor } from "../../harness/wait.ts";
import { Disconnected } from "./requests.ts";
import { pull, pullSigned, pushSigned, type SignedImage, signedImage } from "./signed-images.ts";
import { Registry, seriesOf } from "./single-registry.ts";

const repository = "library/app";
const repositoryPath = "projects/library/repositories/app";
const binPath = "projects/library/trash";
/** Each list fits in one page. */
const imagesCount = 24;
/** Manifests in a second repository, so that the job needs several transactions. */
const fillersCount = 120;
const clientsCount = 4;
/** On a busy machine, the job may finish before the kill. */
const jobTriesMax = 10;

export const runUndoSeries = seriesOf("undo", async (directory, seed, notes) => {
  const registry = new Registry(directory);
  try {
    await new Round(registry, createSimulatedRandom(seed, "undo"), notes).run();
    return [];
  } finally {
    await registry.kill();
  }
});

class Round {
  readonly #registry: Registry;
  readonly #random: Random;
  readonly #notes: string[];
  readonly #images: readonly SignedImage[];
  /** The digests whose purge was requested. */
  readonly #purged = new Set<string>();

  constructor(registry: Registry, random: Random, notes: string[]) {
    this.#registry = registry;
    this.#random = random;
    this.#notes = notes;
    this.#images = Array.from({ length: imagesCount }, (_, n) =>
      signedImage(random, repository, `v${n}`),
    );
  }

  async run(): Promise<void> {
    const registry = this.#registry;
    const restore = ({ id }: ApiTrashEntry) => registry.api("POST", `${binPath}/restore`, { id });
    await registry.restart();
    await Promise.all(this.#images.map((image) => pushSigned(registry, image)));

    const deleted = await this.#killDuring("deletions", this.#images, ({ digest }) =>
      registry.send({ method: "DELETE", path: `/v2/${repository}/manifests/${digest}` }),
    );
    let tags = await this.#tags();
    for (const { tag } of deleted) ok(!tags.includes(tag), `the deletion of ${tag} is lost`);

    const restored = await this.#killDuring("restores", await this.#bin(), restore);
    tags = await this.#tags();
    for (const tag of restored.flatMap((entry) => entry.tags))
      ok(tags.includes(tag), `the restore of ${tag} is lost`);
    for (const entry of await this.#bin()) await restore(entry);
    equal((await this.#tags()).length, imagesCount);

    await this.#pushFillers();
    for (let tries = 1; !(await this.#killDuringJob()); tries += 1) {
      ok(tries < jobTriesMax, "no kill interrupted the restore job");
    }

    await this.#deleteRepository();
    const purged = await this.#killDuring("purges", await this.#bin(), ({ id, digest }) => {
      this.#purged.add(digest);
      return registry.api("DELETE", `${binPath}/entries/${id}`);
    });
    const left = await this.#bin();
    for (const entry of left) {
      ok(!purged.some(({ id }) => id === entry.id), `the purge of ${entry.digest} is lost`);
      await restore(entry);
    }
    equal((await this.#tags()).length, left.length);
    await this.#verify();
  }

  /** Kills the registry while requests are in flight. Returns the items that were acknowledged. */
  async #killDuring<Item>(
    what: string,
    items: readonly Item[],
    send: (item: Item) => Promise<unknown>,
  ): Promise<Item[]> {
    const third = Math.floor(items.length / 3);
    const killAt = third + this.#random.int(third);
    const queue = items.values();
    const done: Item[] = [];
    const client = async (): Promise<void> => {
      // Clients in lockstep would all be between two requests at the kill.
      await sleep(this.#random.int(20));
      try {
        for (const item of queue) {
          await send(item);
          if (done.push(item) === killAt) await this.#registry.kill();
        }
      } catch (error) {
        if (!(error instanceof Disconnected) || done.length < killAt) throw error;
      }
    };
    await Promise.all(Array.from({ length: clientsCount }, client));
    this.#notes.push(`killed after ${done.length} of ${items.length} ${what}`);
    await this.#registry.restart();
    await this.#verify();
    return done;
  }

  /** Returns false if the job had finished at the kill. */
  async #killDuringJob(): Promise<boolean> {
    const registry = this.#registry;
    await this.#deleteRepository();
    await registry.api("DELETE", "projects/library/repositories/filler");
    const { id } = await registry.api<ApiRestoreJob>("POST", "restores", { project: "library" });
    const job = () => registry.api<ApiRestoreJob>("GET", `restores/${id}`);
    const hasEnded = async () => !["Pending", "Running"].includes((await job()).status);
    const hasBegun = async () => (await job()).counts.artifacts > 0 || (await hasEnded());
    await waitFor("the restore job to begin", hasBegun, { pollMs: 1 });
    await sleep(this.#random.int(20));
    await registry.restart();
    await waitFor("the restore job to resume", hasEnded);
    const { body: log } = await registry.send({
      method: "GET",
      path: `/api/v2.0/restores/${id}/log`,
    });
    equal((await job()).status, "Success", `the restore job failed: ${log}`);
    equal((await this.#tags()).length, imagesCount);
    equal((await this.#tags("library/filler")).length, fillersCount);
    equal((await this.#bin()).length, 0, "the restore job left entries in the bin");
    await this.#verify();
    const hasResumed = log.includes("attempt 2 started");
    if (hasResumed) this.#notes.push("killed during a restore job, which resumed");
    return hasResumed;
  }

  async #pushFillers(): Promise<void> {
    const pushes = Array.from({ length: fillersCount }, (_, n) => {
      const index = { schemaVersion: 2, manifests: [], annotations: { n: `${n}` } };
      return this.#registry.send({
        method: "PUT",
        path: `/v2/library/filler/manifests/f${n}`,
        headers: { "content-type": mediaTypes.ociIndex },
        body: Buffer.from(JSON.stringify(index)),
      });
    });
    await Promise.all(pushes);
  }

  async #deleteRepository(): Promise<void> {
    await this.#registry.api("DELETE", repositoryPath);
    await eventually("the recycle bin", async () => equal((await this.#bin()).length, imagesCount));
  }

  async #verify(): Promise<void> {
    const registry = this.#registry;
    const tags = await this.#tags();
    const tagged = this.#images.filter(({ tag }) => tags.includes(tag));
    // An interrupted deletion continues meanwhile, so only what is still listed counts.
    for (const digest of await this.#artifacts()) {
      if (tagged.some((image) => image.digest === digest)) continue;
      await pull(registry, repository, digest).catch(async (error: unknown) => {
        if ((await this.#artifacts()).includes(digest)) throw error;
      });
    }
    await Promise.all(tagged.map((image) => pullSigned(registry, image)));
    const known = [...tags, ...(await this.#bin()).flatMap((entry) => entry.tags)];
    for (const { tag, digest } of this.#images) {
      ok(
        known.includes(tag) || this.#purged.has(digest),
        `${tag} is neither tagged nor in the bin`,
      );
    }
  }

  #bin(): Promise<ApiTrashEntry[]> {
    return this.#registry.api("GET", `${binPath}?page_size=100`);
  }

  async #tags(of = repository): Promise<string[]> {
    return (await this.#find<{ tags: string[] }>(`/v2/${of}/tags/list`))?.tags ?? [];
  }

  async #artifacts(): Promise<string[]> {
    const path = `/api/v2.0/${repositoryPath}/artifacts?page_size=100`;
    return (await this.#find<{ digest: string }[]>(path))?.map(({ digest }) => digest) ?? [];
  }

  async #find<Reply>(path: string): Promise<Reply | null> {
    const { status, body } = await this.#registry.send({ method: "GET", path }, 404);
    return status === 404 ? null : JSON.parse(body.toString());
  }
}
