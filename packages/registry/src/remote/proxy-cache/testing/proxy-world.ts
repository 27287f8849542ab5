// A registry with the proxy cache project `hub`, in front of a scripted upstream on loopback.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { mediaTypes, pulledAgoHeader } from "@sampan/oci/model";
import {
  buildImage,
  type Content,
  content,
  type TestImage,
  type TestLayer,
} from "@sampan/oci/testing";
import { createFilesystemBlobs } from "../../../base/blobs/filesystem.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { createHttpClient } from "../../../content/distribution/testing/http-client.ts";
import { createHttpServer, initialise } from "../../../index.ts";
import { createRegistry } from "../../../registry.ts";

const adminPassword = "correct-horse-1";
export const adminLogin = `Basic ${btoa(`admin:${adminPassword}`)}`;

export interface Upstream {
  /** `METHOD PATH` of each request so far, without `/v2/`. */
  readonly requests: string[];
  /** The paths of the pull reports, which are not in `requests`. */
  readonly reports: string[];
  /** The headers of the response to a report. By default it is counted, as by a Sampan registry. */
  reportHeaders: Readonly<Record<string, string>>;
  /** The content by path, without `/v2/`. `add` puts images into `team/app` by default. */
  readonly contents: Map<string, Pick<Content, "mediaType" | "bytes"> & { digest?: string }>;
  /** Returns true if it handles the request, which it may leave unanswered. */
  intercept: (request: string, response: ServerResponse) => boolean;
  add(image: TestImage, tag?: string, repository?: string): void;
}

export interface ProxyWorldOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly storageLimit?: number;
  readonly revalidationWaitMs?: number;
  /** Turns authentication on. Only `api` then logs in. */
  readonly hasLogins?: boolean;
  readonly onDisk?: boolean;
  /** Runs the event consumers and jobs. */
  readonly runsJobs?: boolean;
  /** Only `skip` moves the monotonic clock, so that no pause ends by itself on a slow machine. */
  readonly stopsClock?: boolean;
}

export function layerOf(text: string, bytes = 1_000): TestLayer {
  const layer = content(mediaTypes.ociLayerGzip, Buffer.alloc(bytes, text));
  return { ...layer, diffId: layer.digest };
}

export function imageOf(text: string, bytes?: number, architecture = "amd64"): TestImage {
  return buildImage([layerOf(text, bytes)], { platform: { os: "linux", architecture } });
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

function createUpstream(): { upstream: Upstream; server: Server } {
  const upstream: Upstream = {
    requests: [],
    reports: [],
    reportHeaders: { [pulledAgoHeader]: "0" },
    contents: new Map(),
    intercept: () => false,
    add({ manifest, config, layers }, tag, repository = "team/app") {
      upstream.contents.set(`${repository}/manifests/${manifest.digest}`, manifest);
      if (tag !== undefined) upstream.contents.set(`${repository}/manifests/${tag}`, manifest);
      for (const blob of [config, ...layers]) {
        upstream.contents.set(`${repository}/blobs/${blob.digest}`, blob);
      }
    },
  };
  const server = createServer(({ method, url = "", headers: given }, response) => {
    const path = url.slice("/v2/".length).replace(/\?.*/, "");
    if (path === "") return void response.end("{}");
    if (pulledAgoHeader in given) {
      upstream.reports.push(path);
      return void response.writeHead(200, upstream.reportHeaders).end();
    }
    upstream.requests.push(`${method} ${path}`);
    if (upstream.intercept(`${method} ${path}`, response)) return;
    const found = upstream.contents.get(path);
    if (found === undefined) return void response.writeHead(404).end();
    if (found.digest !== undefined) response.setHeader("docker-content-digest", found.digest);
    const headers = { "content-type": found.mediaType, "content-length": found.bytes.length };
    response.writeHead(200, headers).end(found.bytes);
  });
  return { upstream, server };
}

export async function openProxyWorld(context: TestContext, options: ProxyWorldOptions = {}) {
  const stream = { write: () => {} };
  const real = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  let skippedMs = 0;
  const now = () => real.clock.now() + skippedMs;
  const monotonic = () => (options.stopsClock === true ? 0 : real.clock.monotonic()) + skippedMs;
  const env = { ...real, clock: { ...real.clock, now, monotonic } };
  const store = await openTestStore(real, { engine: createMemoryEngine(real, {}) });
  assert.ok((await initialise(env, store, { adminPassword })).ok);
  const root = options.onDisk === true ? await mkdtemp(join(tmpdir(), "proxy-cache-")) : null;
  const blobs =
    root === null
      ? createMemoryBlobs(env)
      : createFilesystemBlobs(env, { directory: root, pageCacheBytes: 0 });
  const registry = createRegistry(
    env,
    { store, blobs },
    {
      version: "1.2.3",
      externalUrl: null,
      registryNames: ["own.example"],
      auth: options.hasLogins === true ? "password" : "none",
      uploadExpiryMs: 60_000,
      graceMs: 60_000,
      instance: "test",
      hashWorkers: 0,
      revalidationWaitMs: options.revalidationWaitMs ?? 600_000,
      scanWaitMs: options.runsJobs === true ? 20_000 : 0,
    },
  );
  await registry.ready();
  const server = createHttpServer(env, registry, { stallMs: 120_000 });
  const { upstream, server: upstreamServer } = createUpstream();
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const running = options.runsJobs === true ? registry.run(stop.signal) : null;
  context.after(async () => {
    for (const each of [server, upstreamServer]) each.close().closeAllConnections();
    stop.abort();
    await running;
    await registry.close();
    await store.close();
    if (root !== null) await rm(root, { recursive: true });
  });
  const port = await listen(server);
  const { send } = createHttpClient(port);
  const api = (method: string, path: string, body?: unknown) => {
    const headers = { authorization: adminLogin };
    const json = {
      headers: { ...headers, "content-type": "application/json" },
      body: JSON.stringify(body),
    };
    return send(method, `/api/v2.0${path}`, body === undefined ? { headers } : json);
  };
  const url = `http://127.0.0.1:${await listen(upstreamServer)}`;
  const endpoint = await api("POST", "/registries", { name: "up", type: "docker-registry", url });
  assert.equal(endpoint.status, 201, endpoint.body.toString());
  const project = await api("POST", "/projects", {
    project_name: "hub",
    registry_id: 1,
    metadata: options.metadata ?? {},
    storage_limit: options.storageLimit ?? -1,
  });
  assert.equal(project.status, 201, project.body.toString());

  const get = (path: string) => send("GET", `/v2/hub/team/app/${path}`);
  return {
    env,
    store,
    blobs,
    upstream,
    send,
    api,
    get,
    origin: `http://127.0.0.1:${port}`,
    close: () => registry.close(),
    /** The counter writes its pulls when it stops. */
    flushPulls: () => registry.runForPulls(AbortSignal.abort()),
    /** Moves the registry's clocks forward. No timer fires because of it. */
    skip(ms: number): void {
      skippedMs += ms;
    },
    /** Pulls the image and compares every byte. */
    async pull(reference: string, { manifest, config, layers }: TestImage): Promise<void> {
      const paths = [config, ...layers].map((blob) => [`blobs/${blob.digest}`, blob] as const);
      for (const [path, { bytes }] of [[`manifests/${reference}`, manifest] as const, ...paths]) {
        const answer = await get(path);
        assert.equal(answer.status, 200, `${path}: ${answer.body.subarray(0, 300)}`);
        assert.ok(answer.body.equals(bytes), path);
      }
    },
    /** Waits until the artifact is stored. */
    async stored(reference: string): Promise<void> {
      const path = `/projects/hub/repositories/team%252Fapp/artifacts/${reference}`;
      while ((await api("GET", path)).status !== 200) await env.clock.sleep(5);
    },
  };
}
