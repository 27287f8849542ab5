// A running registry with the private project `team`, and a server that stands in for Dragonfly and
// Kraken. Every management response is checked against Harbor's Swagger file.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text as readText } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { mediaTypes } from "@sampan/oci/model";
import { buildImage, content } from "@sampan/oci/testing";
import { answerFaults } from "../../../access/api/testing/answer-faults.ts";
import { basic } from "../../../access/auth/testing/auth-world.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import {
  type ApiPreheatExecution,
  decodePreheatSettings,
  encodePreheatSettings,
  type PreheatSettings,
} from "../../../base/schema/index.ts";
import { createHttpServer, initialise } from "../../../index.ts";
import { createRegistry } from "../../../registry.ts";

const password = "correct-horse-1";
export const instances = "/api/v2.0/p2p/preheat/instances";
export const policies = "/api/v2.0/projects/team/preheat/policies";

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startProvider(t: TestContext) {
  // biome-ignore lint/suspicious/noExplicitAny: tests look into bodies of any form
  const posts: { url?: string; headers: IncomingHttpHeaders; json: any }[] = [];
  const job = { id: 7, state: "SUCCESS", result: {} };
  const server = createServer(async (request, response) => {
    const { url = "", method, headers } = request;
    const body = await readText(request);
    if (method === "POST") posts.push({ url, headers, json: JSON.parse(body) });
    const isKnown = /^\/(?:healthy?|oapi\/v1\/jobs(?:\/7)?|registry\/notifications)$/.test(url);
    response.writeHead(headers.authorization !== "Bearer s3cret" ? 401 : isKnown ? 200 : 404);
    response.end(JSON.stringify(job));
  });
  return { posts, job, endpoint: await listen(t, server) };
}

export async function startWorld(t: TestContext) {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
  assert.ok((await initialise(env, store, { adminPassword: password })).ok);
  const limits = { uploadExpiryMs: 60_000, graceMs: 60_000, hashWorkers: 0 };
  const registry = createRegistry(
    env,
    { store, blobs: createMemoryBlobs(env) },
    { ...limits, version: "1.2.3", externalUrl: null, auth: "password", instance: "test" },
  );
  await registry.ready();
  const server = createHttpServer(env, registry, { stallMs: 30_000, trustedProxies: [] });
  const origin = await listen(t, server);
  const provider = await startProvider(t);
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const running = registry.run(stop.signal);
  t.after(async () => {
    stop.abort();
    await running;
    await registry.close();
    await store.close();
  });

  /** Sends `METHOD /path` and asserts the status. A Uint8Array is a blob or an image manifest. */
  async function call(what: string, status: number, body?: object, login?: string) {
    const [method = "", url = ""] = what.split(" ");
    const headers = new Headers({ authorization: login ?? basic("admin", password) });
    const isRaw = body instanceof Uint8Array;
    if (body) headers.set("content-type", isRaw ? mediaTypes.ociManifest : "application/json");
    const sent = isRaw ? body : JSON.stringify(body);
    const response = await fetch(origin + url, { method, headers, body: sent ?? null });
    const answer = { status: response.status, headers: response.headers };
    const text = await response.text();
    assert.equal(response.status, status, `${what}: ${text}`);
    if (url.startsWith("/api/"))
      assert.deepEqual(answerFaults({ method, url, text, ...answer }), []);
    return { text, location: response.headers.get("location") ?? "" };
  }

  const get = async (path: string) => JSON.parse((await call(`GET ${path}`, 200)).text);

  async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await isDone())) await env.clock.sleep(25, t.signal);
  }

  /** Pushes a new image and returns its digest. */
  async function push(repository: string, tag: string): Promise<string> {
    const layer = content(mediaTypes.ociLayer, Buffer.from(`${repository}:${tag}`));
    const image = buildImage([{ ...layer, diffId: layer.digest }]);
    for (const { digest, bytes } of [layer, image.config]) {
      await call(`POST /v2/${repository}/blobs/uploads/?digest=${digest}`, 201, bytes);
    }
    await call(`PUT /v2/${repository}/manifests/${tag}`, 201, image.manifest.bytes);
    return image.manifest.digest;
  }

  const instance = {
    name: "fly",
    vendor: "dragonfly",
    endpoint: provider.endpoint,
    auth_mode: "OAUTH",
    auth_info: { token: "s3cret" },
    enabled: true,
  };

  /** The body of a policy on the instance `fly`. */
  function policy(name: string, settings: Partial<PreheatSettings> = {}) {
    const encoded = encodePreheatSettings({ ...decodePreheatSettings({}), ...settings });
    return { name, provider_id: 2, enabled: true, ...encoded };
  }

  async function ended(path: string): Promise<ApiPreheatExecution> {
    await until(async () => (await get(path)).status !== "Running");
    return get(path);
  }

  await call("POST /api/v2.0/projects", 201, { project_name: "team" });
  await call(`POST ${instances}`, 201, instance);
  return { store, origin, provider, instance, call, get, until, push, policy, ended };
}
