// Registries on loopback, with in-memory storage, for the tests of replication.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  computeDigest,
  mediaTypes,
  pushTimeHeader,
  seenPushesHeader,
  tagVersionHeader,
} from "@sampan/oci/model";
import type { TestModel } from "@sampan/oci/testing";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { createDistributionServices } from "../../../content/distribution/create.ts";
import type { OpenLocalRepository } from "../../../content/repositories/local-repository.ts";
import { createHttpServer, type HttpHandler } from "../../../index.ts";
import { install } from "../../../operation/startup/installation.store.ts";
import { createRegistry } from "../../../registry.ts";
import type { PolicyFields } from "../policies/policy.core.ts";
import { referenceOf } from "../transfer/item.core.ts";
import { changeQueues } from "../workers/changes.store.ts";

export type Site = Awaited<ReturnType<typeof openSite>>;

export interface Pushed {
  readonly mediaType: string;
  readonly digest: Digest;
  readonly size: number;
}

/** Returns true if it has taken over the request. */
type Intercept = (request: IncomingMessage, response: ServerResponse) => boolean;

const stream = { write: () => {} };
const openEnv = () =>
  createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const { clock } = openEnv();
const deadlineMs = 120_000;
export const by = () => ({ actor: "admin", nowMs: clock.now() });

interface Served extends HttpHandler {
  readonly localRepository: OpenLocalRepository;
  close(): Promise<void>;
}

const limits = { uploadExpiryMs: 600_000, graceMs: 600_000, hashWorkers: 0, sparseIndexes: false };

const webhookAllow = [{ address: "127.0.0.1", bits: 32, family: "ipv4" }] as const;

async function openStorage(clockErrorMs = () => 0) {
  const right = openEnv();
  const now = () => clock.now() + clockErrorMs();
  const env = { ...right, clock: { ...right.clock, now } };
  const store = await openTestStore(right, { engine: createMemoryEngine(right, {}) });
  // Nobody logs in, so no time is spent on a password hash.
  assert.ok((await install(store, { adminPasswordHash: "", nowMs: clock.now() })).ok);
  return { env, store, blobs: createMemoryBlobs(env) };
}

/** A registry with only the /v2/ API, which starts much faster than a whole one. */
export async function openPeer(t: Pick<TestContext, "after">) {
  const { env, store, blobs } = await openStorage();
  const deps = { store, blobs, auth: null, originOf: () => "", pulls: { note() {} } };
  const services = createDistributionServices(env, deps, limits);
  const served = await serve(t, env, {
    handle: (request, response, expectsContinue = false) =>
      services.edge.handle(request, response, expectsContinue),
    isWorking: (request) => services.edge.isWorking(request),
    localRepository: services.localRepository,
    close: () => services.close().then(() => store.close()),
  });
  return { ...served, store };
}

/** A registry that ignores Sampan's headers, as any other product does. */
export async function openPlainPeer(t: Pick<TestContext, "after">) {
  const peer = await openPeer(t);
  const faults: typeof peer.faults = { intercept: null };
  peer.faults.intercept = (request, response) => {
    for (const name of [tagVersionHeader, pushTimeHeader, seenPushesHeader])
      delete request.headers[name];
    return faults.intercept?.(request, response) ?? false;
  };
  return { ...peer, faults };
}

export async function openSite(t: Pick<TestContext, "after">, clockErrorMs?: () => number) {
  const { env, store, blobs } = await openStorage(clockErrorMs);
  const stops: (() => Promise<void>)[] = [];

  /** Starts a registry process on the site's storage. */
  function startProcess(instance: string) {
    const options = { ...limits, version: "1", externalUrl: null, auth: "none", instance } as const;
    const registry = createRegistry(env, { store, blobs }, { ...options, webhookAllow });
    const end = new AbortController();
    setMaxListeners(0, end.signal);
    const running = registry.run(end.signal);
    const stop = async () => {
      end.abort();
      await running;
    };
    stops.push(() => stop().then(() => registry.close()));
    return { registry, stop };
  }

  const first = startProcess("first");
  const { registry } = first;
  await registry.ready();
  const served = await serve(t, env, {
    ...registry,
    async close() {
      for (const stop of stops) await stop();
      await store.close();
    },
  });
  const { url } = served;

  /** Returns the ID in the Location header. */
  async function api(method: string, path: string, body: object = {}): Promise<number> {
    const headers = { "content-type": "application/json" };
    const init = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`${url}/api/v2.0${path}`, init);
    const text = await response.text();
    assert.ok(response.ok, text);
    return Number(response.headers.get("location")?.split("/").at(-1));
  }

  let policies = 0;
  /** Registers the other site and creates a policy, by default an event-based one that pushes. */
  async function link(
    other: { readonly url: string; readonly type?: string },
    given: Partial<PolicyFields> = {},
  ) {
    const name = `policy-${++policies}`;
    const registryId = await api("POST", "/registries", {
      name,
      type: other.type ?? "docker-registry",
      url: other.url,
    });
    const fields: PolicyFields = {
      name,
      description: "",
      direction: "push",
      registryId,
      destNamespace: "",
      destNamespaceReplaceCount: -1,
      filters: [],
      trigger: { type: "event_based" },
      deletion: true,
      override: true,
      enabled: true,
      speed: 0,
      copyByChunk: false,
      singleActiveReplication: false,
      ...given,
    };
    const created = await registry.replication.createPolicy(fields, by());
    assert.ok(created.ok, JSON.stringify(created));
    return created.value;
  }

  return {
    ...served,
    env,
    store,
    blobs,
    first,
    replication: registry.replication,
    startProcess,
    api,
    link,
  };
}

async function serve(t: Pick<TestContext, "after">, env: Env, served: Served) {
  const faults: { intercept: Intercept | null } = { intercept: null };
  const requests: string[] = [];
  const handle: HttpHandler["handle"] = (request, response, expectsContinue) => {
    requests.push(`${request.method} ${request.url}`);
    if (!faults.intercept?.(request, response)) served.handle(request, response, expectsContinue);
  };
  const server = createHttpServer(
    env,
    { handle, isWorking: (request) => served.isWorking(request) },
    { stallMs: deadlineMs },
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  t.after(async () => {
    server.close();
    server.closeAllConnections();
    await served.close();
  });

  const repository = (name: string) => served.localRepository(name as RepositoryName, "admin");

  async function upload(path: string, mediaType: string, bytes: Uint8Array): Promise<Pushed> {
    const digest = computeDigest(bytes);
    const read = async function* (start: number, end: number) {
      yield bytes.subarray(start, end);
    };
    assert.ok((await repository(path).putBlob(digest, { bytes: bytes.length, read })).ok);
    return { mediaType, digest, size: bytes.length };
  }

  /** `name` is `REPOSITORY:TAG`, or a repository to push by digest. */
  async function push(
    name: string,
    layer: string | Buffer,
    fields: object = {},
    configFields: object = {},
  ): Promise<Pushed> {
    const [path = "", tag] = name.split(":");
    const mediaType = mediaTypes.ociManifest;
    const config = await upload(
      path,
      "application/vnd.oci.image.config.v1+json",
      Buffer.from(JSON.stringify(configFields)),
    );
    const layers = [
      await upload(path, "application/vnd.oci.image.layer.v1.tar", Buffer.from(layer)),
    ];
    const bytes = Buffer.from(
      JSON.stringify({ schemaVersion: 2, mediaType, config, layers, ...fields }),
    );
    const digest = computeDigest(bytes);
    const put = await repository(path).putManifest(referenceOf(tag ?? digest), {
      mediaType,
      bytes,
    });
    assert.ok(put.ok, JSON.stringify(put));
    return { mediaType, digest, size: bytes.length };
  }

  /** `name` is `REPOSITORY:TAG`. */
  async function pushModel(name: string, { manifest, config, layers }: TestModel): Promise<void> {
    const [path = "", tag = ""] = name.split(":");
    for (const { mediaType, bytes } of [config, ...layers]) await upload(path, mediaType, bytes);
    assert.ok((await repository(path).putManifest(referenceOf(tag), manifest)).ok);
  }

  /** `name` is as for `push`. */
  async function pushIndex(name: string, manifests: readonly Pushed[]): Promise<Pushed> {
    const [path = "", tag] = name.split(":");
    const mediaType = mediaTypes.ociIndex;
    const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, manifests }));
    const digest = computeDigest(bytes);
    assert.ok(
      (await repository(path).putManifest(referenceOf(tag ?? digest), { mediaType, bytes })).ok,
    );
    return { mediaType, digest, size: bytes.length };
  }

  async function pushTimeOf(path: string, reference: string): Promise<number> {
    const head = await repository(path).headManifest(referenceOf(reference));
    return (head.ok ? head.value.pushedMs : null) ?? assert.fail(`${reference} is missing`);
  }

  async function digestOf(path: string, reference: string): Promise<Digest | null> {
    const head = await repository(path).headManifest(referenceOf(reference));
    return head.ok ? head.value.digest : null;
  }

  async function remove(path: string, reference: string): Promise<void> {
    assert.ok((await repository(path).deleteManifest(referenceOf(reference))).ok);
  }

  return { url, faults, requests, push, pushModel, pushIndex, pushTimeOf, digestOf, remove };
}

/** Waits until `read` returns a truthy value. */
export async function until<Value>(
  read: () => Promise<Value> | Value,
): Promise<NonNullable<Value>> {
  const endMs = clock.now() + deadlineMs;
  for (;;) {
    const value = await read();
    if (value) return value;
    assert.ok(clock.now() < endMs, `timed out waiting for ${read}`);
    await clock.sleep(50);
  }
}

export async function ended(site: Site, executionId: number) {
  return await until(async () => {
    const execution = await site.replication.findExecution(executionId);
    return execution?.status === "InProgress" ? null : execution;
  });
}

export async function startPolicy(site: Site, policyId: number): Promise<number> {
  const started = await site.replication.start(policyId, by());
  assert.ok(started.ok);
  return started.value.id;
}

export async function runPolicy(site: Site, policyId: number) {
  return await ended(site, await startPolicy(site, policyId));
}

/** Waits until an event-based policy has replicated everything that was written before the call. */
export async function caughtUp(site: Site, policyId: number): Promise<void> {
  await until(async () => {
    const outbox = await withSnapshot(site.store, (at) =>
      at.scan(outboxRows.range(), { limit: 1 }),
    );
    const status = outbox.length === 0 ? await site.replication.status(policyId) : null;
    if (status === null || status.isComparing || status.unreadEvents > 0) return false;
    const range = changeQueues.pending.range({ policy: policyId });
    return (await withSnapshot(site.store, (at) => at.scan(range, { limit: 1 }))).length === 0;
  });
}
