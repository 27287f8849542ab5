// Test fixture: the /v2/ API on its own port, with an embedded store on the memory engine and blobs
// in a temporary directory. It can be restarted on the same data.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv, type NodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine, type MemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { createStrictStore, type StrictRates } from "@sampan/kv/txn/strict";
import { computeDigest, type Digest } from "@sampan/oci/model";
import type { Auth } from "../../../access/auth/auth.ts";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import type { BlobCacheOptions } from "../../../base/blobs/cache/cache.ts";
import { createFilesystemBlobs } from "../../../base/blobs/filesystem.ts";
import { createOriginOf } from "../../../base/http/origin.ts";
import { createHttpServer } from "../../../base/http/server.ts";
import { brokenInvariants } from "../../../base/meta/testing/invariants.ts";
import { initialise } from "../../../operation/startup/first-start.ts";
import { install } from "../../../operation/startup/installation.store.ts";
import { createPullCounter, type PullCounter } from "../../pulls/pulls.job.ts";
import { createDistributionServices, type DistributionServices } from "../create.ts";
import { type Answer, type Asked, createHttpClient, type HttpClient } from "./http-client.ts";

export interface WorldOptions {
  /** The fault rates of the strict store, which apply after the installation. */
  readonly rates?: StrictRates;
  readonly stallMs?: number;
  readonly externalUrl?: string;
  readonly sparseIndexes?: boolean;
  readonly createAuth?: (env: Env, store: Store) => Auth;
  /** Wraps the store, to let something happen between two of a request's steps. */
  readonly wrapStore?: (store: Store) => Store;
  /** Wraps the blob store, to make it fail. */
  readonly wrapBlobs?: (blobs: BlobStore) => BlobStore;
  readonly blobCache?: BlobCacheOptions;
}

export const adminPassword = "test-password-1";

/** Runs a test against its own registry. */
export function worldTest(
  name: string,
  options: WorldOptions,
  body: (world: RegistryWorld) => Promise<void>,
): void {
  test(name, async () => {
    const root = await mkdtemp(join(tmpdir(), "sampan-registry-"));
    const world = new RegistryWorld(root, options);
    try {
      await world.start();
      await body(world);
    } finally {
      await world.stop();
      await rm(root, { recursive: true });
    }
  });
}

interface Running {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly parts: DistributionServices;
  readonly pulls: PullCounter;
  readonly server: Server;
  readonly client: HttpClient;
  readonly port: number;
}

export class RegistryWorld {
  readonly env: NodeEnv;
  /** What was logged at `warn` and above. */
  readonly lines: string[] = [];
  readonly #root: string;
  readonly #options: WorldOptions;
  #engine: MemoryEngine;
  #running: Running | null = null;
  #isFirst = true;

  constructor(root: string, options: WorldOptions) {
    const stream = { write: (line: string) => void this.lines.push(line) };
    this.env = createNodeEnv({ service: "test", log: { level: "warn", format: "json", stream } });
    this.#root = root;
    this.#options = options;
    this.#engine = createMemoryEngine(this.env, {});
  }

  get store(): Store {
    return this.#now.store;
  }

  get blobs(): BlobStore {
    return this.#now.blobs;
  }

  get parts(): DistributionServices {
    return this.#now.parts;
  }

  get pulls(): PullCounter {
    return this.#now.pulls;
  }

  get server(): Server {
    return this.#now.server;
  }

  get origin(): string {
    return `http://127.0.0.1:${this.#now.port}`;
  }

  get #now(): Running {
    assert.ok(this.#running !== null, "the world runs");
    return this.#running;
  }

  async start(): Promise<void> {
    const { env } = this;
    const options = this.#options;
    const inner = await openTestStore(env, { engine: this.#engine });
    if (this.#isFirst) {
      // A real hash takes a third of a second, and few tests log in.
      const made =
        options.createAuth === undefined
          ? await install(inner, { adminPasswordHash: "none", nowMs: env.clock.now() })
          : await initialise(env, inner, { adminPassword });
      assert.ok(made.ok);
    }
    this.#isFirst = false;
    const strict =
      options.rates === undefined ? inner : createStrictStore(env, inner, options.rates);
    const store = options.wrapStore?.(strict) ?? strict;
    const files = createFilesystemBlobs(env, {
      directory: join(this.#root, "blobs"),
      pageCacheBytes: 256 * 1024,
    });
    const blobs = options.wrapBlobs?.(files) ?? files;
    const originOf = createOriginOf(options.externalUrl ?? null);
    const pulls = createPullCounter(env, { store });
    const parts = createDistributionServices(
      env,
      { store, blobs, auth: options.createAuth?.(env, store) ?? null, originOf, pulls },
      {
        uploadExpiryMs: 24 * 60 * 60_000,
        hashWorkers: 1,
        blobCache: options.blobCache,
        sparseIndexes: options.sparseIndexes ?? false,
      },
    );
    const { edge } = parts;
    const server = createHttpServer(
      env,
      {
        handle: (request, response, expects = false) => edge.handle(request, response, expects),
        isWorking: (request) => edge.isWorking(request),
      },
      { stallMs: options.stallMs ?? 30_000 },
    );
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    this.#running = { store, blobs, parts, pulls, server, port, client: createHttpClient(port) };
  }

  async stop(): Promise<void> {
    const running = this.#running;
    if (running === null) return;
    this.#running = null;
    const closed = new Promise((resolve) => running.server.close(resolve));
    running.server.closeAllConnections();
    await closed;
    await running.parts.close();
    await running.store.close();
  }

  /** Restarts the registry on the same data. */
  async restart(): Promise<void> {
    await this.stop();
    await this.#engine.close();
    this.#engine = this.#engine.reopen();
    await this.start();
  }

  send(method: string, path: string, asked?: Asked): Promise<Answer> {
    return this.#now.client.send(method, path, asked);
  }

  connect() {
    return this.#now.client.connect();
  }

  /** Sends the request and asserts its status. */
  async expect(status: number, method: string, path: string, asked?: Asked): Promise<Answer> {
    const answer = await this.send(method, path, asked);
    const said = `${method} ${path}: ${answer.status} ${answer.body.toString().slice(0, 300)}`;
    assert.equal(answer.status, status, said);
    return answer;
  }

  /** Starts an upload and returns the path of its `Location`. */
  async begin(repository: string): Promise<string> {
    const answer = await this.expect(202, "POST", `/v2/${repository}/blobs/uploads/`);
    return String(answer.headers.location).slice(this.origin.length);
  }

  async pushBlob(repository: string, bytes: Uint8Array): Promise<Digest> {
    const digest = computeDigest(bytes);
    const path = `/v2/${repository}/blobs/uploads/?digest=${digest}`;
    await this.expect(201, "POST", path, { body: bytes });
    return digest;
  }

  /** Pushes a config, one layer and their manifest under the tag. */
  async pushImage(repository: string, tag: string, seed: string): Promise<PushedImage> {
    const config = Buffer.from(JSON.stringify({ seed }));
    const layer = Buffer.from(`layer of ${seed}`);
    await this.pushBlob(repository, config);
    await this.pushBlob(repository, layer);
    const manifest = manifestOf(config, [layer]);
    const headers = { "content-type": ociManifest };
    await this.expect(201, "PUT", `/v2/${repository}/manifests/${tag}`, {
      headers,
      body: manifest,
    });
    return { config, layer, manifest, digest: computeDigest(manifest) };
  }

  /** Asserts that the records satisfy their invariants. */
  async check(): Promise<void> {
    const reader = await this.store.snapshot();
    try {
      assert.deepEqual(await brokenInvariants(reader), []);
    } finally {
      reader.release();
    }
  }
}

export interface PushedImage {
  readonly config: Buffer;
  readonly layer: Buffer;
  readonly manifest: Buffer;
  readonly digest: Digest;
}

export const ociManifest = "application/vnd.oci.image.manifest.v1+json";
export const ociIndex = "application/vnd.oci.image.index.v1+json";
export const absentDigest = computeDigest(Buffer.from("absent content"));

/** More fields, such as a subject, go in as `more`. */
export function manifestOf(config: Buffer, layers: readonly Buffer[], more: object = {}): Buffer {
  const described = (mediaType: string, bytes: Buffer) => ({
    mediaType,
    digest: computeDigest(bytes),
    size: bytes.byteLength,
  });
  return Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: ociManifest,
      config: described("application/vnd.oci.image.config.v1+json", config),
      layers: layers.map((layer) =>
        described("application/vnd.oci.image.layer.v1.tar+gzip", layer),
      ),
      ...more,
    }),
  );
}
