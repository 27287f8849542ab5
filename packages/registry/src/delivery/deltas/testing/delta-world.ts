// A registry on loopback with logins, blobs in files or in memory, and the codec of a real process.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createThreadedCodec, type DeltaCodec } from "@sampan/delta";
import { layerVersions } from "@sampan/delta/testing";
import { setMemoryBudget } from "@sampan/env/memory";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { mediaTypes, type RepositoryName, type Tag } from "@sampan/oci/model";
import { bytesSource, createRemote, type RemoteRepository } from "@sampan/oci/remote";
import { buildImage, content, type TestImage, type TestLayer } from "@sampan/oci/testing";
import { createFilesystemBlobs } from "../../../base/blobs/filesystem.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { createHttpServer, initialise } from "../../../index.ts";
import { createRegistry } from "../../../registry.ts";

export const admin = { username: "admin", password: "correct-horse-1" };

export interface Version {
  readonly image: TestImage;
  readonly layer: TestLayer;
}

/** Returns three builds of an image with one layer. Builds of another seed are unrelated. */
export function versionsOf(seed: number, bytes = 1_200_000): [Version, Version, Version] {
  const { random } = createSimulatedWorld(seed).env;
  return layerVersions(random, bytes, 3).map((gzip): Version => {
    const blob = content(mediaTypes.ociLayerGzip, gzip);
    const layer = { ...blob, diffId: blob.digest };
    return { image: buildImage([layer]), layer };
  }) as [Version, Version, Version];
}

export async function push(to: RemoteRepository, tag: string, { image }: Version): Promise<void> {
  for (const { digest, bytes } of [image.config, ...image.layers])
    assert.ok((await to.putBlob(digest, bytesSource(bytes))).ok);
  assert.ok((await to.putManifest({ type: "tag", tag: tag as Tag }, image.manifest)).ok);
}

export interface DeltaWorldOptions {
  readonly inMemory?: boolean;
  readonly budgetBytes?: number;
}

export type DeltaWorld = Awaited<ReturnType<typeof openDeltaWorld>>;

export async function openDeltaWorld(t: TestContext, options: DeltaWorldOptions = {}) {
  /** The lines of the log so far. */
  const logs: string[] = [];
  const stream = { write: (line: string) => void logs.push(line) };
  const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  if (options.budgetBytes !== undefined) setMemoryBudget(env, options.budgetBytes);
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  assert.ok((await initialise(env, store, { adminPassword: admin.password })).ok);
  const directory = await mkdtemp(join(tmpdir(), "deltas-"));
  const blobs = options.inMemory
    ? createMemoryBlobs(env)
    : createFilesystemBlobs(env, { directory, pageCacheBytes: 0 });
  const codec = createThreadedCodec(env, { directory: join(directory, "tmp") });
  const hooks = {
    /** The number of deltas that the codec has tried to make. */
    made: 0,
    beforeApply: async (): Promise<void> => {},
    /** Returns true if it has taken over the request. */
    intercept: (_request: IncomingMessage, _response: ServerResponse): boolean => false,
  };
  const deltaCodec: DeltaCodec = {
    ...codec,
    make: (request, signal) => codec.make(request, signal).finally(() => hooks.made++),
    apply: (request, signal) => hooks.beforeApply().then(() => codec.apply(request, signal)),
  };
  const limits = { uploadExpiryMs: 60_000, graceMs: 60_000, hashWorkers: 0 };
  const identity = { version: "1", externalUrl: null, instance: "test" };
  const registry = createRegistry(
    env,
    { store, blobs, deltaCodec },
    { ...limits, ...identity, auth: "password" },
  );
  await registry.ready();
  /** `METHOD URL` of each request so far. */
  const requests: string[] = [];
  const server = createHttpServer(
    env,
    {
      isWorking: (request) => registry.isWorking(request),
      handle(request, response, expectsContinue) {
        requests.push(`${request.method} ${request.url}`);
        if (!hooks.intercept(request, response))
          registry.handle(request, response, expectsContinue);
      },
    },
    { stallMs: 120_000 },
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clientOptions = { registry: new URL(url), stallMs: 120_000, connectionsMax: 8 };
  const asAdmin = createRemote(env, { credentials: admin }, clientOptions);
  const anonymous = createRemote(env, { credentials: null }, clientOptions);
  t.after(async () => {
    asAdmin.close();
    anonymous.close();
    server.close().closeAllConnections();
    await registry.close();
    await store.close();
    await rm(directory, { recursive: true });
  });

  async function api(method: string, path: string, body?: object): Promise<Response> {
    const authorization = `Basic ${btoa(`${admin.username}:${admin.password}`)}`;
    const headers = { authorization, ...(body && { "content-type": "application/json" }) };
    const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
    const response = await fetch(`${url}/api/v2.0${path}`, init);
    assert.ok(response.ok, await response.clone().text());
    return response;
  }

  return {
    env,
    url,
    registry,
    codec,
    hooks,
    requests,
    logs,
    api,
    repository: (name: string) => asAdmin.repository(name as RepositoryName),
    anonymous: (name: string) => anonymous.repository(name as RepositoryName),
  };
}
