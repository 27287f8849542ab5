// Test fixture: the registry's metadata on a strict in-memory store in virtual time, with helpers
// that push small images.

import assert from "node:assert/strict";
import type { Env, Result } from "@sampan/env";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import { createStrictStore, type StrictRates, strictCalm } from "@sampan/kv/txn/strict";
import type { Annotations, Digest, Manifest, RepositoryName, Tag } from "@sampan/oci/model";
import { computeDigest, mediaTypes, parseManifest } from "@sampan/oci/model";
import { commitBlob } from "../../../content/blobs/blob-links.ts";
import { putManifest } from "../../../content/manifests/manifest-push.ts";
import { listDueCounts, storeCount } from "../../../content/quotas/usage-count.store.ts";
import { install } from "../../../operation/startup/installation.store.ts";
import type { BlobLocation } from "../../blobs/blobs.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { entriesOf, findUndeclared } from "./invariants.ts";

export interface MetaWorld {
  readonly world: SimulatedWorld;
  readonly env: Env;
  /** The strict store, which injects faults at the given `rates` and always detects misuse. */
  readonly store: Store;
  /** The underlying store, which injects no faults. */
  readonly calm: Store;
  /** Reads from the latest snapshot. */
  read<T>(body: (reader: Snapshot) => Promise<T>): Promise<T>;
}

export async function withMeta(
  options: { readonly seed?: number; readonly rates?: StrictRates },
  body: (meta: MetaWorld) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(options.seed ?? 1);
  const run = async () => {
    const { env } = world;
    const engine = createMemoryEngine(env, { delayMsMax: 4, readsPerWait: 10 });
    const calm = await openTestStore(env, { engine });
    const store = createStrictStore(env, calm, options.rates ?? strictCalm);
    value(await install(calm, { adminPasswordHash: "none", nowMs: env.clock.now() }));
    const read = async <T>(look: (reader: Snapshot) => Promise<T>) => {
      const snapshot = await calm.snapshot();
      try {
        return await look(snapshot);
      } finally {
        snapshot.release();
      }
    };
    await body({ world, env, store, calm, read });
    const entries = await read((reader) => entriesOf(reader, "S")).catch((error: unknown) => {
      // A test may close the store itself.
      if (error instanceof StoreError && error.code === "closed") return [];
      throw error;
    });
    assert.deepEqual(findUndeclared(entries), [], "every key has a table");
    await store.close();
    await engine.close();
  };
  await world.drive(run());
}

/** Asserts success and returns the value. */
export function value<Value>(result: Result<Value, { readonly code: string }>): Value {
  assert.ok(result.ok, result.ok ? "" : `failed: ${JSON.stringify(result.error)}`);
  return result.value;
}

/** Asserts failure and returns the error code. */
export function failure(result: Result<unknown, { readonly code: string }>): string {
  assert.ok(!result.ok, "succeeded");
  return result.error.code;
}

/** Retries until the outcome is known, as a client does after a 503. */
export async function persist<Value, Failure extends { readonly code: string }>(
  call: () => Promise<Result<Value, Failure>>,
): Promise<Result<Value, Failure>> {
  for (;;) {
    const result = await call();
    if (result.ok) return result;
    if (result.error.code !== "contended" && result.error.code !== "undetermined") return result;
  }
}

/** A fixed wall-clock time for tests that do not depend on it. */
export const nowMs = 1_700_000_000_000;
export const repository = (name: string) => name as RepositoryName;
export const tag = (name: string) => name as Tag;
export const location = (name: string) => name as BlobLocation;
export const digestOf = (text: string): Digest => computeDigest(Buffer.from(text));

export interface TestManifest {
  readonly digest: Digest;
  readonly manifest: Manifest;
  readonly bytes: Uint8Array;
  /** Config and layers. */
  readonly blobs: readonly Digest[];
}

/** Size of every made-up blob. */
export const blobBytes = 7;

/** An image of made-up blobs; equal arguments make equal images. */
export function testImage(
  name: string,
  options: {
    readonly layers?: readonly string[];
    readonly subject?: TestManifest;
    readonly artifactType?: string;
    readonly annotations?: Annotations;
  } = {},
): TestManifest {
  const layers = (options.layers ?? [`${name} layer`]).map((text) => ({
    mediaType: mediaTypes.ociLayerGzip,
    digest: digestOf(text),
    size: blobBytes,
  }));
  const config = {
    mediaType: mediaTypes.ociConfig,
    digest: digestOf(`${name} config`),
    size: blobBytes,
  };
  const { subject, artifactType, annotations } = options;
  return testManifest(mediaTypes.ociManifest, {
    ...(artifactType === undefined ? {} : { artifactType }),
    config,
    layers,
    ...(subject === undefined ? {} : { subject: descriptorOf(subject) }),
    ...(annotations === undefined ? {} : { annotations }),
  });
}

export function testIndex(children: readonly TestManifest[]): TestManifest {
  return testManifest(mediaTypes.ociIndex, { manifests: children.map(descriptorOf) });
}

function descriptorOf({ digest, bytes, manifest }: TestManifest) {
  return { mediaType: manifest.mediaType, digest, size: bytes.length };
}

function testManifest(mediaType: string, fields: object): TestManifest {
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
  const manifest = value(parseManifest(bytes, mediaType));
  const descriptors = manifest.type === "image" ? [manifest.config, ...manifest.layers] : [];
  const blobs = descriptors.map((descriptor) => descriptor.digest);
  return { digest: computeDigest(bytes), manifest, bytes, blobs };
}

/** Reports every existing blob as intact, because these tests store records only. */
export const isStored = async (): Promise<boolean> => true;

/** Commits the blobs to the repository, each from its own location. */
export async function uploadBlobs(
  store: Store,
  to: RepositoryName,
  digests: readonly Digest[],
): Promise<void> {
  for (const digest of new Set(digests)) {
    const place = location(`${to}/${digest}`);
    const commit = {
      repository: to,
      digest,
      location: place,
      bytes: blobBytes,
      uploadId: null,
      isStored,
      nowMs,
    };
    value(await persist(() => commitBlob(store, commit)));
  }
}

/** Pushes only the manifest, without uploading its blobs. */
export function pushManifest(
  store: Store,
  to: RepositoryName,
  image: TestManifest,
  tags: readonly string[] = [],
) {
  return putManifest(store, {
    repository: to,
    tags: tags.map(tag),
    digest: image.digest,
    manifest: image.manifest,
    bytes: image.bytes.length,
    content: { type: "inline", bytes: image.bytes },
    actor: "tester",
    nowMs,
  });
}

/** Blobs, then the manifest, as a client pushes. */
export async function pushImage(
  store: Store,
  to: RepositoryName,
  image: TestManifest,
  tags: readonly string[] = [],
): Promise<void> {
  await uploadBlobs(store, to, image.blobs);
  value(await persist(() => pushManifest(store, to, image, tags)));
}

/**
 * Returns a store whose first transaction reports `undetermined`, whether or not it committed. It
 * runs `between` to completion before reporting, so the retry sees the effects of both.
 */
export function undeterminedOnce(
  store: Store,
  committed: boolean,
  between: () => Promise<void>,
): Store {
  const undone = new Error("rolled back");
  let begun = false;
  return {
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    async transact(fn) {
      if (begun) return await store.transact(fn);
      begun = true;
      await store
        .transact(async (transaction) => {
          await fn(transaction);
          if (!committed) throw undone;
        })
        .catch((error: unknown) => assert.equal(error, undone));
      await between();
      return { type: "undetermined" };
    },
  };
}

/**
 * Returns a store that runs `between` to completion after the first transaction's body and before
 * its commit. The body's reads may then be stale, so the transaction commits or is retried by the
 * usual rules.
 */
export function overlapped(store: Store, between: () => Promise<void>): Store {
  let begun = false;
  return {
    snapshot: (at) => store.snapshot(at),
    outlive: () => store.outlive(),
    close: () => store.close(),
    transact: (fn) =>
      store.transact(async (transaction) => {
        const result = await fn(transaction);
        if (!begun) {
          begun = true;
          await between();
        }
        return result;
      }),
  };
}

/** Recounts all due usages without waiting, as no push is in flight. Returns their projects. */
export async function countDue(store: Store): Promise<ProjectName[]> {
  const snapshot = await store.snapshot();
  const due = await listDueCounts(snapshot, { after: null, limit: 100 }).finally(() =>
    snapshot.release(),
  );
  for (const one of due) value(await persist(() => storeCount(store, one)));
  return due.map(({ project }) => project);
}
