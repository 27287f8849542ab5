import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { pulledAgoHeader, type RepositoryName, uncountedHeaders } from "@sampan/oci/model";
import { createAuth } from "../../access/auth/auth.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { createConnect } from "../registries/connection.ts";
import { createProxyCacheFeature } from "./feature.ts";
import { isDockerHub } from "./names.core.ts";
import { imageOf, openProxyWorld } from "./testing/proxy-world.ts";
import { readUnsentPulls } from "./unsent-pulls.store.ts";
import { type CachedRepository, createTasks } from "./upstream.ts";
import { createUpstreamLookups } from "./upstream-lookups.ts";
import { createUpstreamPulls } from "./upstream-pulls.ts";

const [one, last] = [imageOf("one"), imageOf("last")];
const pathOf = ({ manifest }: typeof one) => `team/app/manifests/${manifest.digest}`;

async function openCache(context: TestContext) {
  const world = await openProxyWorld(context);
  const { upstream, send, env } = world;
  upstream.add(one, "v1");
  await world.pull("v1", one);
  await world.stored("v1");
  upstream.requests.length = 0;
  return {
    ...world,
    /** The reports of a repository are sent in order, so one more marks their end. */
    async reported(): Promise<string[]> {
      const headers = { [pulledAgoHeader]: "1" };
      assert.equal((await send("HEAD", `/v2/hub/${pathOf(last)}`, { headers })).status, 404);
      while (!upstream.reports.includes(pathOf(last))) await env.clock.sleep(20);
      return upstream.reports.slice(0, -1);
    },
  };
}

test("cached pulls by digest are reported, with a GET only if the upstream needs it", async (context) => {
  const check = async (reportHeaders: Record<string, string>, gets: number): Promise<void> => {
    const { upstream, get, reported } = await openCache(context);
    upstream.reportHeaders = reportHeaders;
    await get(`manifests/${one.manifest.digest}`);
    assert.ok((await reported()).includes(pathOf(one)));
    const sent = upstream.requests.filter((each) => each === `GET ${pathOf(one)}`);
    assert.equal(sent.length, gets);
  };
  await Promise.all([
    check({ [pulledAgoHeader]: "0" }, 0),
    check({ "docker-ratelimit-source": "192.0.2.1" }, 0),
    check({}, 1),
  ]);
});

test("a miss, a plain HEAD and a copy are not reported, and a report fetches nothing", async (context) => {
  const { upstream, send, reported } = await openCache(context);
  await send("HEAD", `/v2/hub/${pathOf(one)}`);
  await send("GET", `/v2/hub/${pathOf(one)}`, {
    headers: uncountedHeaders,
  });
  assert.deepEqual(await reported(), []);
  assert.deepEqual(upstream.requests, []);
});

test("a pull by a Harbor proxy cache is reported", async (context) => {
  const { send, reported } = await openCache(context);
  const headers = { "user-agent": "harbor-registry-client" };
  await send("GET", `/v2/hub/${pathOf(one)}`, { headers });
  assert.deepEqual(await reported(), [pathOf(one)]);
});

test("a HEAD that a client is waiting for fetches a manifest that is not cached", async (context) => {
  const { upstream, send } = await openCache(context);
  upstream.add(last);
  const headers = { [pulledAgoHeader]: "0" };
  assert.equal((await send("HEAD", `/v2/hub/${pathOf(last)}`, { headers })).status, 200);
});

for (const [type, url, isReported] of [
  ["docker-hub", "https://mirror.example", false],
  ["docker-registry", "https://registry-1.docker.io", false],
  ["harbor", "https://hub.docker.com:443", false],
  ["docker-registry", "https://docker.io.example", true],
] as const) {
  test(`an upstream of type ${type} at ${url} gets ${isReported ? "" : "no "}reports`, async () => {
    const world = createSimulatedWorld(1);
    const { env } = world;
    let isContacted = false;
    const repository = {
      name: "hub/team/app" as RepositoryName,
      isOnDockerHub: isDockerHub({ type, url }),
      upstream: () => {
        isContacted = true;
        return Promise.reject(new Error("no network"));
      },
    } as Partial<CachedRepository> as CachedRepository;
    const pulls = createUpstreamPulls(env, { tasks: createTasks(env) });
    pulls.note(repository, { digest: one.manifest.digest, agoMs: 0, isCounted: false });
    await world.drive(env.clock.sleep(5_000));
    pulls.close();
    assert.equal(isContacted, isReported);
  });
}

test("a runtime's HEAD of a cached tag is reported", async (context) => {
  const { send, reported } = await openCache(context);
  const headers = { "user-agent": "containerd/2.1.0" };
  await send("HEAD", "/v2/hub/team/app/manifests/v1", { headers });
  assert.deepEqual(await reported(), [pathOf(one)]);
});

test("the next process sends the reports that are left in the store", async (context) => {
  const { env, store, blobs, upstream, get, close } = await openCache(context);
  await get(`manifests/${one.manifest.digest}`);
  await close();
  assert.equal((await readUnsentPulls(store)).length, 1);
  upstream.reports.length = 0;

  const connect = createConnect(env, { store });
  const deps = {
    store,
    blobs,
    auth: createAuth(env, { store }, { mode: "none" }),
    checks: [],
    lookups: createUpstreamLookups(env, { store, connect }, {}),
  };
  const next = createProxyCacheFeature(env, deps, {});
  await runLoops(env, [next.unsentReports], new AbortController().signal);
  while (upstream.reports.length === 0) await env.clock.sleep(20);
  await next.close();
  connect.close();
  assert.deepEqual(upstream.reports, [pathOf(one)]);
});
