// Real supernodes and agents on loopback, whose roll-outs are compared with a count at the origin.

import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest, formatContentRange, parseRange } from "@sampan/oci/model";
import { buildImage, randomLayer, seededRandom } from "@sampan/oci/testing";
import type { RollOutReader } from "@sampan/p2p/supernode";
import type { ApiRollOut, ApiRollOutDetail, ApiRollOutNodePage } from "@sampan/registry/schema";
import { resolveAgentConfig } from "../config/agent-config.ts";
import { agentSettings } from "../config/agent-settings.ts";
import { readFlags, resolveConfig } from "../config/config.ts";
import { readLocalAccess } from "../preheat/local-access.ts";
import { type AgentReady, runAgent } from "../roles/agent.ts";
import { type RegistryReady, runRegistry } from "../roles/registry.ts";
import { createVisitorRollOutSource } from "./roll-out-source.ts";

const free = "127.0.0.1:0";
const adminPassword = "correct-horse";
const authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString("base64")}`;
const stream = { write: () => undefined };
const newEnv = () =>
  createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const random = seededRandom(5);
const image = buildImage(
  [400_000, 500_000].map((layerBytes) => randomLayer(random, { layerBytes })),
);
const blobs = [image.config, ...image.layers];
const imageBytes = blobs.reduce((sum, { bytes }) => sum + bytes.length, 0);

/** Serves the image under any name and tag, and counts the bytes of blobs. */
async function startOrigin(context: TestContext) {
  const sent = { bytes: 0 };
  const server = createServer(({ headers, method, url = "" }, response) => {
    const blob = blobs.find(({ digest }) => url.endsWith(digest));
    const { bytes, digest, mediaType } = blob ?? image.manifest;
    const asked = parseRange(headers.range, bytes.length);
    const range = asked.type === "partial" ? asked.range : null;
    const part = bytes.subarray(range?.start, range?.end);
    // An authorization check reads one byte.
    if (blob && method === "GET" && part.length > 1) sent.bytes += part.length;
    response.writeHead(range === null ? 200 : 206, {
      "accept-ranges": "bytes",
      "content-length": part.length,
      "content-type": mediaType,
      "docker-content-digest": digest,
      ...(range && { "content-range": formatContentRange(range, bytes.length) }),
    });
    response.end(part);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  return { sent, registry: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function startSwarm(context: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-roll-outs-"));
  const stopping = new AbortController();
  const roles: Promise<unknown>[] = [];
  context.after(async () => {
    stopping.abort();
    await Promise.all(roles);
    await rm(directory, { recursive: true });
  });
  const start = <Ready>(run: (showReady: (ready: Ready) => void) => Promise<unknown>) =>
    new Promise<Ready>((resolve, reject) => roles.push(run(resolve).then(reject, reject)));
  const place = (name: string) =>
    ({ version: "1.2.3", data: { path: join(directory, name), create: "directory" } }) as const;
  const flags = { listen: free, adminListen: "off" };
  const ofRegistry = resolveConfig([readFlags({ ...flags, advisoryFeed: "off", adminPassword })]);
  const ofAgent = resolveAgentConfig([readFlags({ ...flags, piecesListen: free }, agentSettings)]);
  ok(ofRegistry.ok && ofAgent.ok);
  const { listen, supernode } = await start<RegistryReady>((showReady) => {
    const hooks = { showReady, showPassword: () => undefined, onReload: () => undefined };
    const role = { ...place("registry"), ...ofRegistry.value, ...hooks, withSupernode: true };
    return runRegistry(newEnv(), role, stopping.signal);
  });
  const access = await readLocalAccess(join(directory, "registry"));
  ok(supernode !== null && access.ok);
  const agent = (name: string) =>
    start<AgentReady>((showReady) => {
      const join = { addresses: [supernode.address], token: supernode.createToken(600_000) };
      return runAgent(
        newEnv(),
        { ...place(name), ...ofAgent.value, join, showReady },
        stopping.signal,
      );
    });
  const ask = (path: string, token = access.value.token): Promise<Response> =>
    fetch(new URL(path, access.value.url), { headers: { authorization: `Bearer ${token}` } });
  const read = async <Body>(path: string): Promise<Body> =>
    (await (await ask(path)).json()) as Body;
  return { agent, ask, read, registry: `127.0.0.1:${listen.port}` };
}

async function pull({ listen }: AgentReady, registry: string, repository: string): Promise<void> {
  for (const path of ["manifests/v1", ...blobs.map(({ digest }) => `blobs/${digest}`)]) {
    const url = `http://127.0.0.1:${listen.port}/v2/${repository}/${path}?ns=${registry}`;
    const response = await fetch(url, { headers: { accept: image.manifest.mediaType } });
    await response.arrayBuffer();
    equal(response.status, 200);
  }
}

async function until(
  { read }: Awaited<ReturnType<typeof startSwarm>>,
  repository: string,
  isReady: (rollOut: ApiRollOut) => boolean,
): Promise<ApiRollOut> {
  for (let tries = 0; ; tries++) {
    const [found] = await read<ApiRollOut[]>(`/roll-outs?repository=${repository}`);
    if (found && isReady(found)) return found;
    ok(tries < 300, JSON.stringify(found));
    await sleep(100);
  }
}

test("the job port shows what an origin sent, and nothing for cached layers", async (context) => {
  const [origin, swarm] = [await startOrigin(context), await startSwarm(context)];
  const [a, b] = [await swarm.agent("a"), await swarm.agent("b")];
  await pull(a, origin.registry, "team/cold");
  const cold = await until(swarm, "team/cold", ({ counts }) => counts.done === 1);
  deepEqual(
    [cold.bytes.from_origin, origin.sent.bytes, cold.size],
    [imageBytes, imageBytes, imageBytes],
  );
  await pull(b, origin.registry, "team/warm");
  const warm = await until(swarm, "team/warm", ({ counts }) => counts.done === 1);
  equal(warm.bytes.from_origin, origin.sent.bytes - imageBytes);
  ok(warm.bytes.from_origin <= image.config.bytes.length);
  equal(warm.bytes.from_peers + warm.bytes.from_supernode, imageBytes - image.config.bytes.length);
  const status = await swarm.read<{ supernode: { origin_bytes: number } }>("/status");
  equal(status.supernode.origin_bytes, origin.sent.bytes);

  const path = `/roll-outs/${warm.id}`;
  const detail = await swarm.read<ApiRollOutDetail>(path);
  deepEqual([detail.tag, detail.progress.done.at(-1), detail.slowest.length], ["v1", 1, 1]);
  const page = await swarm.read<ApiRollOutNodePage>(`${path}/nodes?offset=1&limit=1`);
  deepEqual([page.total, page.nodes.map(({ state }) => state)], [2, ["not-pulled"]]);
  const bad = [
    `${path}/nodes?state=x`,
    `${path}/nodes?limit=-1`,
    "/roll-outs/0",
    "/roll-outs/0/nodes",
  ];
  const responses = await Promise.all([
    swarm.ask(path, "wrong"),
    ...bad.map((one) => swarm.ask(one)),
  ]);
  deepEqual(
    responses.map(({ status }) => status),
    [401, 400, 400, 404, 404],
  );
});

test("what a supernode sends from its own registry's files is from the origin", async (context) => {
  const swarm = await startSwarm(context);
  const send = async (method: string, path: string, body: Uint8Array, type: string) => {
    const headers = { authorization, "content-type": type };
    const url = `http://${swarm.registry}/v2/library/app/${path}`;
    equal((await fetch(url, { method, headers, body })).status, 201);
  };
  for (const { bytes, digest } of blobs)
    await send("POST", `blobs/uploads/?digest=${digest}`, bytes, "application/octet-stream");
  await send("PUT", "manifests/v1", image.manifest.bytes, image.manifest.mediaType);
  await pull(await swarm.agent("a"), swarm.registry, "library/app");
  const found = await until(swarm, "library/app", ({ bytes }) => bytes.from_origin >= imageBytes);
  equal(found.counts.done, 1);
  // The proof of possession reads a sample of each layer.
  ok(found.bytes.from_origin <= imageBytes + 64 * 1024, String(found.bytes.from_origin));
});

test("a visitor sees no tag, no repository of a closed registry and no departed node", () => {
  const summaries = ["open.example", "closed.example"].map((registry, index) => ({
    id: `secret-id-00000${index}`,
    registry,
    repository: index === 0 ? "team/app" : "secret/app",
    tag: "secret-tag",
    digest: computeDigest(new Uint8Array(1)),
    manifests: [],
    size: 1,
    startedMs: 0,
    updatedMs: 0,
    counts: { done: 1, pulling: 0, failed: 0, "not-pulled": 0, "not-reporting": 0 },
    connectedNodes: 0,
    receivedBytes: { fromPeers: 0, fromSupernode: 0, fromSource: 0 },
    readBytes: 0,
  }));
  const node = { id: "secret-id", name: "secret-host", isConnected: false, pull: null };
  const timeline = { startMs: 0, stepMs: 1_000, done: [], pulling: [], failed: [] };
  const rollOuts: RollOutReader = {
    list: () => summaries,
    find: (id) => {
      const found = summaries.find((one) => one.id === id);
      return found
        ? { ...found, timeline, medianMs: 0, nodes: [{ ...node, state: "done" }] }
        : null;
    },
  };
  const requiresLogin = (registry: string): boolean => registry === "closed.example";
  const source = createVisitorRollOutSource(newEnv(), { rollOuts, requiresLogin });
  const listed = source.list({});
  const page = { offset: 0, limit: 9 };
  const all = listed.map(({ id }) => [source.find(id)?.repository, source.nodes(id, page)?.total]);
  deepEqual(all.flat(), ["team/app", 1, "", 1]);
  const shown = listed.map(({ id }) => [source.find(id), source.nodes(id, page)]);
  doesNotMatch(JSON.stringify([listed, shown]), /secret|closed/);
  deepEqual(source.list({ repository: "secret/app" }), []);
  equal(source.nodes(listed[0]?.id ?? "", { ...page, name: "secret" })?.total, 0);
  equal(source.find("secret-id-000000"), null);
});
