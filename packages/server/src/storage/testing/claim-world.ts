// Installations that share a blob store, for the tests of claims.

import { equal, ok } from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, parseRepositoryName } from "@sampan/oci/model";
import type { BlobLocation, BlobStore } from "@sampan/registry/blobs";
import { openBucketBlobs } from "@sampan/registry/blobs/s3";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { commitBlob, install } from "@sampan/registry/meta";
import { readEnvironment, resolveConfig } from "../../config/config.ts";
import { openDataDirectory } from "../../data-directory/data-directory.ts";
import type { ClaimOptions } from "../blob-claims.ts";
import { type BlobStoreOptions, openBlobStore } from "../blob-store.ts";
import { openLocalStore } from "../local-store.ts";

export type Records = BlobStoreOptions["records"];

export interface Start {
  readonly blobs?: string;
  readonly code?: string;
  readonly mustBeEmpty?: boolean;
}

export const sharedClaimant: ClaimOptions = {
  place: "filesystem",
  name: "blobs",
  owner: null,
  location: {
    fingerprint: "first",
    store: "db",
    deployment: ["production"],
    directory: { fingerprint: "directory", store: "/data", deployment: ["production"] },
    isShared: true,
  },
  isDisconnected: false,
  takeOverCode: null,
};

/** The S3 server ignores conditional writes. */
export async function createWorld(t: TestContext) {
  const logged: string[] = [];
  const stream = { write: (line: string) => void logged.push(line) };
  const env = createNodeEnv({ service: "test", log: { level: "warn", format: "json", stream } });
  const root = await mkdtemp(join(tmpdir(), "sampan-claims-"));
  const s3Options = { bucket: "images", accessKeyId: "AKID", ignoresConditions: true };
  const s3 = await startTestS3(env.clock, s3Options);
  const closers: (() => unknown)[] = [];
  t.after(async () => {
    for (const close of closers.reverse()) await close();
    await s3.close();
    await rm(root, { recursive: true });
  });
  const path = (name: string) => join(root, name);

  async function openDirectory(name: string) {
    const data = { path: path(name), create: "directory", version: "1" } as const;
    const opened = await openLocalStore(env, { data, cacheBytes: 1024 * 1024 });
    if (!opened.ok) throw new Error(opened.error);
    closers.push(opened.value.close);
    return opened.value;
  }

  async function newStore(): Promise<Store> {
    const store = await openEmbeddedStore(env, { engine: createMemoryEngine(env, {}) }, {});
    closers.push(() => store.close());
    return store;
  }

  /** Throws the refusal. */
  async function start(records: Records, options: Start = {}): Promise<BlobStore> {
    const { blobs = "s3://images/eu", code, mustBeEmpty = false } = options;
    const s3Settings = {
      SAMPAN_S3_ENDPOINT: s3.endpoint,
      SAMPAN_S3_ACCESS_KEY: "AKID",
      SAMPAN_S3_SECRET_KEY: "secret",
    };
    const variables = {
      SAMPAN_BLOBS: blobs,
      ...(blobs === "filesystem" ? {} : s3Settings),
      ...(code === undefined ? {} : { SAMPAN_BLOBS_TAKE_OVER: code }),
    };
    const resolved = resolveConfig([readEnvironment(variables, [])]);
    if (!resolved.ok) throw new Error(resolved.error.join());
    const opened = await openBlobStore(env, {
      records,
      config: resolved.value.config,
      mustBeEmpty,
    });
    if (!opened.ok) throw new Error(opened.error);
    closers.push(opened.value.close);
    return opened.value.blobs;
  }

  return {
    env,
    s3,
    path,
    openDirectory,
    newStore,
    start,
    /** Creates an installation, stops it, and copies its directory. */
    async copyStopped(from: string, to: string): Promise<void> {
      const records = await openDirectory(from);
      await start(records);
      await records.close();
      await cp(path(from), path(to), { recursive: true, preserveTimestamps: true });
    },
    /** Returns the records of a registry with its own directory on a shared store. */
    async member(name: string, store: Store, fingerprint = "first"): Promise<Records> {
      const data = { path: path(name), create: "directory", version: "1" } as const;
      const opened = await openDataDirectory(env.log, data);
      if (!opened.ok) throw new Error(opened.error);
      const directory = opened.value;
      closers.push(directory.release);
      return { directory, store: store as Records["store"], sharedBy: "shared", fingerprint };
    },
    /** Returns an independent store with the same records. */
    async clone(of: Store): Promise<Store> {
      const store = await newStore();
      const snapshot = await of.snapshot();
      const entries = await snapshot.scan({ start: Buffer.from("S"), end: null }, { limit: 1000 });
      snapshot.release();
      await store.transact(async (transaction) => {
        for (const { key, value } of entries) transaction.put(key, value);
      });
      return store;
    },
    /** Opens the bucket as a release without claims does. */
    async openUnclaimed(owner: string): Promise<BlobStore> {
      const credentials = { accessKeyId: "AKID", secretAccessKey: "secret" };
      const { endpoint } = s3;
      const place = {
        bucket: "images",
        region: "us-east-1",
        endpoint,
        pathStyle: true,
        credentials,
      };
      const opened = await openBucketBlobs(env, {
        place,
        prefix: "eu/",
        owner,
        redirectSeconds: null,
      });
      if (!opened.ok) throw new Error(opened.error);
      closers.push(opened.value.close);
      return opened.value.blobs;
    },
    keys: (prefix: string) => [...s3.bucket.objects.keys()].filter((key) => key.startsWith(prefix)),
    loggedCode(): string {
      env.flush();
      return codeIn(logged.join(""));
    },
  };
}

export function codeIn(text: string): string {
  const code = [...text.matchAll(/--blobs-take-over (\w+)/g)].at(-1)?.[1];
  ok(code !== undefined, text);
  return code;
}

export const refusal = (start: Promise<unknown>): Promise<string> =>
  start.then(() => "started", String);

export async function addBlob(blobs: BlobStore): Promise<BlobLocation> {
  const upload = await blobs.create();
  await upload.append(Buffer.from("abc"));
  await upload.commit();
  return upload.location;
}

/** Tries both ways of deleting, and returns whether they worked. */
export async function deletes(blobs: BlobStore): Promise<boolean> {
  const first = await addBlob(blobs);
  const second = await addBlob(blobs);
  await blobs.delete(first);
  await blobs.deleteAll([second]);
  const isGone = (await blobs.stat(first)) === null;
  equal((await blobs.stat(second)) === null, isGone);
  return isGone;
}

export async function installIn(store: Store): Promise<void> {
  ok((await install(store, { adminPasswordHash: "none", nowMs: 0 })).ok);
}

export async function pushBlob(store: Store, blobs: BlobStore): Promise<void> {
  const name = parseRepositoryName("library/app");
  ok(name.ok);
  const location = await addBlob(blobs);
  const committed = await commitBlob(store, {
    repository: name.value,
    digest: computeDigest(Buffer.from("abc")),
    location,
    bytes: 3,
    uploadId: null,
    isStored: async () => true,
    nowMs: 0,
  });
  ok(committed.ok);
}
