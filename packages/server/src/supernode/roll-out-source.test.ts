// A real supernode and agents on loopback, whose roll-outs are compared with a count at the origin.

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
import type {
  ApiJoinToken,
  ApiRollOut,
  ApiRollOutDetail,
  ApiRollOutNodePage,
} from "@sampan/registry/schema";
import { resolveAgentConfig } from "../config/agent-config.ts";
import { agentSettings } from "../config/agent-settings.ts";
import { readFlags, resolveConfig } from "../config/config.ts";
import { readLocalAccess } from "../preheat/local-access.ts";
import { type AgentReady, runAgent } from "../roles/agent.ts";
import { runSupernode } from "../roles/supernode.ts";
import { createVisitorRollOutSource } from "./roll-out-source.ts";

const free = "127.0.0.1:0";
const stream = { write: () => undefined };
const newEnv = () =>
  createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const random = seededRandom(5);
const image = buildImage(
  [270_000, 280_000].map((layerBytes) => randomLayer(random, { layerBytes })),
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
  const place = (name: string) =>
    ({ version: "1.2.3", data: { path: join(directory, name), create: "directory" } }) as const;
  const ofSupernode = resolveConfig([readFlags({ supernodeListen: free, adminListen: "off" })]);
  const flags = { listen: free, adminListen: "off", piecesListen: free };
  const ofAgent = resolveAgentConfig([readFlags(flags, agentSettings)]);
  ok(ofSupernode.ok && ofAgent.ok);
  roles.push(
    runSupernode(newEnv(), { ...place("supernode"), ...ofSupernode.value }, stopping.signal),
  );
  const access = await poll(
    () => readLocalAccess(join(directory, "supernode")),
    (read) => read.ok,
  );
  ok(access.ok);
  const ask = (path: string, token = access.value.token, init: RequestInit = {}) =>
    fetch(new URL(path, access.value.url), {
      ...init,
      headers: { authorization: `Bearer ${token}` },
    });
  const read = async <Body>(path: string, init?: RequestInit): Promise<Body> =>
    (await (await ask(path, undefined, init)).json()) as Body;
  const anHour = { method: "POST", body: '{"hours":1}' };
  const { address, token } = await read<ApiJoinToken>("/nodes/join-tokens", anHour);
  const agent = (name: string) =>
    new Promise<AgentReady>((showReady, reject) => {
      const role = {
        ...place(name),
        ...ofAgent.value,
        join: { addresses: [address], token },
        showReady,
      };
      roles.push(runAgent(newEnv(), role, stopping.signal).then(reject, reject));
    });
  const firstDone = async (repository: string): Promise<ApiRollOut> => {
    const list = () => read<ApiRollOut[]>(`/roll-outs?repository=${repository}`);
    const [found] = await poll(list, ([first]) => first?.counts.done === 1);
    ok(found);
    return found;
  };
  return { agent, ask, firstDone, read };
}

async function pull({ listen }: AgentReady, registry: string, repository: string): Promise<void> {
  for (const path of ["manifests/v1", ...blobs.map(({ digest }) => `blobs/${digest}`)]) {
    const url = `http://127.0.0.1:${listen.port}/v2/${repository}/${path}?ns=${registry}`;
    const response = await fetch(url, { headers: { accept: image.manifest.mediaType } });
    await response.arrayBuffer();
    equal(response.status, 200);
  }
}

async function poll<Value>(
  read: () => Promise<Value>,
  isReady: (value: Value) => boolean,
): Promise<Value> {
  for (let tries = 0; ; tries++) {
    const value = await read();
    if (isReady(value)) return value;
    ok(tries < 600, JSON.stringify(value));
    await sleep(50);
  }
}

test("the job port shows what an origin sent, and nothing for cached layers", async (context) => {
  const [origin, swarm] = [await startOrigin(context), await startSwarm(context)];
  const [a, b] = await Promise.all([swarm.agent("a"), swarm.agent("b")]);
  await pull(a, origin.registry, "team/cold");
  const cold = await swarm.firstDone("team/cold");
  deepEqual(
    [cold.bytes.from_origin, origin.sent.bytes, cold.size],
    [imageBytes, imageBytes, imageBytes],
  );
  await pull(b, origin.registry, "team/warm");
  const warm = await swarm.firstDone("team/warm");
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

test("a visitor sees no tag, no departed node, and no repository that /swarms has not shown", () => {
  const summaries = ["open.example", "closed.example", "unasked.example"].map(
    (registry, index) => ({
      id: `secret-id-00000${index}`,
      registry,
      repository: index === 0 ? "team/app" : "secret/app",
      tag: "secret-tag",
      isNamedBySwarm: registry !== "unasked.example",
      digest: computeDigest(new Uint8Array(1)),
      manifests: [],
      size: 1,
      startedMs: 0,
      updatedMs: 0,
      counts: { done: 1, pulling: 0, failed: 0, "not-pulled": 0, "not-reporting": 0 },
      connectedNodes: 0,
      receivedBytes: { fromPeers: 0, fromSupernode: 0, fromSource: 0 },
      readBytes: 0,
      hasMissedReads: false,
      savedBytes: 0,
    }),
  );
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
  deepEqual(all.flat(), ["team/app", 1, "", 1, "", 1]);
  const shown = listed.map(({ id }) => [source.find(id), source.nodes(id, page)]);
  doesNotMatch(JSON.stringify([listed, shown]), /secret|closed|unasked/);
  deepEqual(source.list({ repository: "secret/app" }), []);
  equal(source.nodes(listed[0]?.id ?? "", { ...page, name: "secret" })?.total, 0);
  equal(source.find("secret-id-000000"), null);
});
