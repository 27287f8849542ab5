// Fixtures for the tests of restores: signed images, and registries with the recycle bin on.

import assert from "node:assert/strict";
import test from "node:test";
import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { strictCalm } from "@sampan/kv/txn/strict";
import { type Api, check } from "../../../access/api/testing/api-world.ts";
import { app } from "../../../access/api/testing/content.ts";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import {
  blobBytes,
  type MetaWorld,
  type TestManifest,
  tag,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../../base/meta/testing/meta-world.ts";
import { createArtifactContent } from "../../../content/artifacts/artifact-content.ts";
import { deleteArtifact } from "../../../content/artifacts/deletion/artifact-removal.store.ts";
import { listEntries } from "../../../content/trash/entries/search.store.ts";
import { saveTrashSettings } from "../../../content/trash/period/period.store.ts";
import {
  dayMs,
  exists,
  library,
  pushAt,
  ruleOf,
} from "../../../delivery/retention/testing/retention-world.ts";
import { until } from "../../../remote/replication/testing/sites.ts";
import { readTag } from "../plans/steps.store.ts";
import { restoreArtifact } from "../restore/artifact.ts";

const project = { id: 1, name: library };
export const turnOn = (store: Store) => saveTrashSettings(store, { retentionMs: dayMs });
export const entriesIn = (store: Store) =>
  withSnapshot(store, (reader) => listEntries(reader, { projectId: 1 }, { limit: 100 }));
export const digestAt = async (store: Store, name: string, of = app) =>
  (await withSnapshot(store, (reader) => readTag(reader, of, tag(name))))?.digest;
export const presence = async (store: Store, all: readonly TestManifest[], of = app) => [
  ...new Set(await Promise.all(all.map((each) => exists(store, of, each)))),
];
export const attestationTag = ({ digest }: TestManifest) => `${digest.replace(":", "-")}.att`;

/** Pushes an index with two platforms, a referrer and an attestation that is attached by a tag. */
export async function pushSigned(
  store: Store,
  name: string,
  { to = app, tags = [name], layers = 1, nowMs = 1_000 } = {},
) {
  const amd = testImage(`${name} amd`, {
    layers: Array.from({ length: layers }, (_, at) => `${at}`),
  });
  const children = [amd, testImage(`${name} arm`)];
  const index = testIndex(children);
  const signature = testImage(`${name} signature`, { subject: index, artifactType: "text/x-sig" });
  const attestation = testImage(`${name} attestation`);
  const push = (image: TestManifest, own: string[] = []) =>
    pushAt(store, image, { repository: to, tags: own, nowMs });
  for (const each of [...children, index, signature]) await push(each);
  for (let at = 0; at < tags.length; at += 64) await push(index, tags.slice(at, at + 64));
  await push(attestation, [attestationTag(index)]);
  return { index, signature, attestation, all: [...children, index, signature, attestation] };
}

function binOf({ env, calm, store }: MetaWorld) {
  const by = () => ({ repository: app, actor: "ann", nowMs: env.clock.now() });
  const artifactContent = createArtifactContent(env, { store, blobs: createMemoryBlobs(env) });
  return {
    by,
    remove: async ({ digest }: TestManifest) =>
      value(await deleteArtifact(calm, { ...by(), digest })),
    /** Restores the oldest entry. */
    async restore(on = store) {
      const { id: entryId, digest } = (await entriesIn(calm)).at(-1) ?? assert.fail("no entry");
      const restorer = {
        env,
        store: on,
        artifactContent,
        actor: "ann",
        cause: { type: "restore" },
        mayDelete: true,
      } as const;
      return restoreArtifact(restorer, { project, repository: app, digest, entryId });
    },
  };
}

export function checkBin(
  sentence: string,
  body: (world: MetaWorld & ReturnType<typeof binOf>) => Promise<void>,
  rates = strictCalm,
) {
  test(sentence, () =>
    withMeta({ rates }, async (meta) => {
      await turnOn(meta.calm);
      await body({ ...meta, ...binOf(meta) });
      assert.deepEqual(await meta.read(brokenInvariants), []);
    }),
  );
}

function clientOf({ env, call }: Api) {
  const ask = (what: string, body?: object, authorization?: string) =>
    call(what.replace(" ", " /api/v2.0"), { body, ...(authorization && { authorization }) });
  async function must(what: string, body?: object) {
    const { status, text, json } = await ask(what, body);
    assert.ok(status < 300, `${what}: ${text}`);
    return json;
  }
  const ended = ({ id }: { id: number }) =>
    until(async () => {
      const job = await must(`GET /restores/${id}`);
      return job.end_time && job;
    });
  /** Returns the counts that are not zero, which the plan must have predicted. */
  async function undo(request: object) {
    const plan = await must("POST /restores/plan", request);
    const { counts, status } = await ended(await must("POST /restores", request));
    assert.deepEqual([counts, status], [plan.counts, counts.failed > 0 ? "Error" : "Success"]);
    return Object.fromEntries(Object.entries(counts).filter(([, count]) => count !== 0));
  }
  /** Returns a time after all earlier changes and before all later ones. */
  async function mark() {
    const nowMs = env.clock.now();
    await until(() => env.clock.now() > nowMs + 1);
    return new Date(nowMs + 1).toISOString();
  }
  return { ask, must, ended, undo, mark };
}

export const immutableRule = {
  ...ruleOf("immutable_template", 0, { tags: "v1" }),
  action: "immutable",
};

export type BinApi = Api &
  ReturnType<typeof clientOf> & {
    /** Makes the blob store lack these made-up blobs. */
    lose(digests: readonly string[]): void;
  };

export function checkApi(sentence: string, body: (api: BinApi) => Promise<void>) {
  const lost: string[] = [];
  const run = async (api: Api) => {
    await turnOn(api.store);
    await body({ ...api, ...clientOf(api), lose: (digests) => void lost.push(...digests) });
    assert.deepEqual(await withSnapshot(api.store, brokenInvariants), []);
  };
  check(sentence, run, (env) => createMadeUpBlobs(env, lost));
}

/** A blob store that also reports the made-up blobs of `testImage`, which have only records. */
export function createMadeUpBlobs(env: Env, lost: readonly string[] = []): BlobStore {
  const blobs = createMemoryBlobs(env);
  const stat = blobs.stat.bind(blobs);
  blobs.stat = async (location) => {
    if (lost.some((digest) => location.endsWith(digest))) return null;
    return location.includes("/sha256:") ? { bytes: blobBytes, modifiedMs: 0 } : stat(location);
  };
  return blobs;
}
