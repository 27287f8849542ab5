// Agents with real components: TLS, files, a registry and its supernode, in one process.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { cp, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { parseDigest, parseRepositoryName } from "@sampan/oci/model";
import { bytesSource, createRemote } from "@sampan/oci/remote";
import { buildImage, buildIndex, buildLayer } from "@sampan/oci/testing";
import { createAgentFileSource, servesFiles } from "@sampan/p2p/files";
import { createClusterKeys } from "@sampan/p2p/identity";
import type { ApiHealthReport } from "@sampan/registry/schema";
import type { AgentStatus } from "../agent/agent-status.ts";
import { resolveAgentConfig } from "../config/agent-config.ts";
import { agentSettings } from "../config/agent-settings.ts";
import { readFlags, resolveConfig, type SettingName } from "../config/config.ts";
import { type AgentReady, joinOnly, runAgent } from "./agent.ts";
import { changeEviction } from "./eviction.ts";
import { createJoinToken } from "./join-token.ts";
import { type RegistryReady, runRegistry } from "./registry.ts";
import { runSupernode } from "./supernode.ts";

const adminPassword = "correct-horse";
const authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString("base64")}`;
const logged: string[] = [];
const stream = { write: (line: string) => void logged.push(line) };
const env = createNodeEnv({ service: "test", log: { level: "warn", format: "json", stream } });
const free = "127.0.0.1:0";
// A test's own hook would remove its files while its servers still write to them.
const temporary = await mkdtemp(join(tmpdir(), "sampan-agent-"));
after(() => rm(temporary, { recursive: true }));

interface World {
  readonly directory: string;
  readonly registry: URL;
  readonly supernode: NonNullable<RegistryReady["supernode"]>;
  stop(): Promise<void>;
}

interface Started<Ready> {
  readonly ready: Ready;
  stop(): Promise<void>;
}

type Ended = Awaited<ReturnType<typeof runAgent>>;

/** Resolves when it says that it is ready; rejects with why it is not. */
async function start<Ready>(
  context: TestContext,
  run: (showReady: (ready: Ready) => void, signal: AbortSignal) => Promise<Ended>,
): Promise<Started<Ready>> {
  const stopping = new AbortController();
  let running: Promise<Ended> | null = null;
  const stop = async (): Promise<void> => {
    stopping.abort();
    await running;
  };
  context.after(stop);
  const ready = await new Promise<Ready>((resolve, reject) => {
    running = run(resolve, stopping.signal);
    running.then((ended) => ended.ok || reject(new Error(ended.error)), reject);
  });
  return { ready, stop };
}

async function createWorld(context: TestContext): Promise<World> {
  const directory = await mkdtemp(join(temporary, "agent-"));
  return startWorld(context, directory, { listen: free });
}

/** At the same addresses, with what it had. */
async function restartWorld(context: TestContext, world: World): Promise<World> {
  await world.stop();
  const places = { listen: world.registry.host, supernodeListen: world.supernode.address };
  return startWorld(context, world.directory, places);
}

async function startWorld(
  context: TestContext,
  directory: string,
  places: Partial<Record<SettingName, string>>,
): Promise<World> {
  const resolved = resolveConfig([
    readFlags({ ...places, adminListen: "off", adminPassword, advisoryFeed: "off" }),
  ]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { config } = resolved.value;
  const { ready, stop } = await start<RegistryReady>(context, (showReady, signal) => {
    const data = { path: join(directory, "registry"), create: "directory" } as const;
    const faces = { showPassword: () => undefined, showReady, onReload: () => undefined };
    return runRegistry(
      env,
      { config, version: "1.2.3", withSupernode: true, data, ...faces },
      signal,
    );
  });
  if (ready.supernode === null) throw new Error("no supernode");
  const registry = new URL(`http://127.0.0.1:${ready.listen.port}`);
  return { directory, registry, supernode: ready.supernode, stop };
}

function role(world: World, name: string, token: string | null) {
  const flags = { listen: free, piecesListen: free, adminListen: free };
  const resolved = resolveAgentConfig([readFlags(flags, agentSettings)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { address } = world.supernode;
  return {
    config: resolved.value.config,
    data: { path: join(world.directory, name), create: "directory" },
    version: "1.2.3",
    join: token === null ? null : { addresses: [address], token },
  } as const;
}

function startAgent(
  context: TestContext,
  world: World,
  name: string,
  token: string | null = world.supernode.createToken(60_000),
): Promise<Started<AgentReady>> {
  return start(context, (showReady, signal) => {
    return runAgent(env, { ...role(world, name, token), showReady }, signal);
  });
}

async function push({ registry }: World, content: Uint8Array, to = "library/app"): Promise<string> {
  const credentials = { username: "admin", password: adminPassword };
  const options = { registry, stallMs: 5_000, connectionsMax: 2 };
  const remote = createRemote(env, { credentials }, options);
  const name = parseRepositoryName(to);
  const digest = parseDigest(`sha256:${createHash("sha256").update(content).digest("hex")}`);
  if (!name.ok || !digest.ok) throw new Error("a name that we made");
  const put = await remote.repository(name.value).putBlob(digest.value, bytesSource(content));
  remote.close();
  ok(put.ok, JSON.stringify(put));
  return digest.value;
}

async function pull(world: World, { ready }: Started<AgentReady>, digest: string): Promise<Buffer> {
  const path = `/v2/library/app/blobs/${digest}?ns=${world.registry.host}`;
  const url = `http://127.0.0.1:${ready.listen.port}${path}`;
  const response = await fetch(url, { headers: { authorization } });
  equal(response.status, 200);
  return Buffer.from(await response.arrayBuffer());
}

async function statusOf({ ready }: Started<AgentReady>): Promise<AgentStatus> {
  const response = await fetch(`http://127.0.0.1:${ready.adminListen?.port}/status`);
  return (await response.json()) as AgentStatus;
}

/** Pulls a new blob; true: it came through the swarm, false: from the registry itself. */
async function pullsBySwarm(world: World, agent: Started<AgentReady>): Promise<boolean> {
  const content = env.random.bytes(3_000_000);
  const digest = await push(world, content);
  const before = (await statusOf(agent)).receivedBytes;
  ok((await pull(world, agent, digest)).equals(content));
  const { fromSource, fromSupernode } = (await statusOf(agent)).receivedBytes;
  const [shared, direct] = [fromSupernode - before.fromSupernode, fromSource - before.fromSource];
  // On a busy machine a download stalls, and the supernode lets the agent read 5% from the registry.
  const isShared = shared >= 0.95 * content.length && direct <= 0.05 * content.length;
  ok(isShared || (shared === 0 && direct === content.length), `${shared}, ${direct}`);
  return isShared;
}

test("an agent pulls an uncached multi-platform image from a proxy cache", async (context) => {
  const [origin, world] = await Promise.all([createWorld(context), createWorld(context)]);
  const send = async (method: string, url: URL, type: string, body: Uint8Array | string) => {
    const headers = { authorization, "content-type": type };
    const response = await fetch(url, { method, headers, body });
    equal(response.status, 201, await response.text());
  };
  const image = buildImage([buildLayer([{ type: "file", path: "a", bytes: Buffer.from("a") }])]);
  for (const { bytes } of [image.config, ...image.layers]) await push(origin, bytes);
  const manifests = [image.manifest, buildIndex([image]).manifest];
  for (const { bytes, digest, mediaType } of manifests) {
    await send(
      "PUT",
      new URL(`/v2/library/app/manifests/${digest}`, origin.registry),
      mediaType,
      bytes,
    );
  }
  const create = (path: string, body: unknown) =>
    send(
      "POST",
      new URL(`/api/v2.0/${path}`, world.registry),
      "application/json",
      JSON.stringify(body),
    );
  await create("registries", { name: "origin", type: "harbor", url: origin.registry.origin });
  await create("projects", { project_name: "hub", registry_id: 1, metadata: { public: "true" } });
  const { ready } = await startAgent(context, world, "a");
  for (const { bytes, digest } of manifests.toReversed()) {
    const path = `/v2/hub/library/app/manifests/${digest}?ns=${world.registry.host}`;
    const response = await fetch(`http://127.0.0.1:${ready.listen.port}${path}`);
    equal(response.status, 200);
    ok(Buffer.from(await response.arrayBuffer()).equals(bytes));
  }
});

test("an agent stops serving a cached image when a pull policy denies it", async (context) => {
  const world = await createWorld(context);
  const image = buildImage([buildLayer([{ type: "file", path: "a", bytes: Buffer.from("a") }])]);
  for (const { bytes } of [image.config, ...image.layers]) await push(world, bytes);
  const put = async (path: string, type: string, body: Uint8Array | string) => {
    const headers = { authorization, "content-type": type };
    ok((await fetch(new URL(path, world.registry), { method: "PUT", headers, body })).ok);
  };
  const { bytes, digest, mediaType } = image.manifest;
  await put("/v2/library/app/manifests/v1", mediaType, bytes);
  const agent = await startAgent(context, world, "a");
  const mirror = `http://127.0.0.1:${agent.ready.listen.port}`;
  const request = (method: string, reference: string) =>
    fetch(`${mirror}/v2/library/app/manifests/${reference}?ns=${world.registry.host}`, { method });
  ok(await pullsBySwarm(world, agent));
  for (const reference of ["v1", digest]) equal((await request("GET", reference)).status, 200);

  const policy = JSON.stringify({ metadata: { prevent_vul: "true" } });
  await put("/api/v2.0/projects/library", "application/json", policy);
  // The supernode's cached responses expire within the documented time.
  await env.clock.sleep(3_100);
  const reason = "blocked by the vulnerability policy: the image has not been scanned";
  for (const reference of ["v1", digest]) {
    const head = await request("HEAD", reference);
    match(`${head.status} ${head.statusText}`, new RegExp(`^412 Precondition Failed: ${reason}`));
    const body = await (await request("GET", reference)).text();
    match(body, new RegExp(`"PROJECTPOLICYVIOLATION","message":"${reason}`));
  }
});

test("an agent serves no cached blob from outside a robot's repository limit", async (context) => {
  const world = await createWorld(context);
  const { ready } = await startAgent(context, world, "one");
  const create = (path: string, body: object) =>
    fetch(new URL(`/api/v2.0/${path}`, world.registry), {
      method: "POST",
      headers: { authorization, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  await create("projects", { project_name: "team" });
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access, repositories: ["app"] }];
  const created = await create("robots", { name: "ci", level: "project", permissions });
  const { name, secret } = (await created.json()) as { name: string; secret: string };
  const status = async (
    path: string,
    digest: string,
    login = `Basic ${btoa(`${name}:${secret}`)}`,
  ) => {
    const url = `http://127.0.0.1:${ready.listen.port}/v2/team/${path}/blobs/${digest}`;
    const response = await fetch(`${url}?ns=${world.registry.host}`, {
      headers: { authorization: login },
    });
    await response.arrayBuffer();
    return response.status;
  };
  const foreign = await push(world, env.random.bytes(3_000_000), "team/db");
  equal(await status("db", foreign, authorization), 200);
  equal(await status("app", await push(world, env.random.bytes(100), "team/app")), 200);
  deepEqual(
    await Promise.all(["db", "missing", "app"].map((path) => status(path, foreign))),
    [401, 401, 404],
  );
});

test("two agents on one machine pull through each other, and go on after a start", async (context) => {
  const world = await createWorld(context);
  const content = env.random.bytes(6_000_000);
  const digest = await push(world, content);
  const first = await startAgent(context, world, "a");
  const second = await startAgent(context, world, "b");
  for (const agent of [first, second]) ok((await pull(world, agent, digest)).equals(content));

  await first.stop();
  const again = await startAgent(context, world, "a", null);
  ok((await pull(world, again, digest)).equals(content));
  const admin = `http://127.0.0.1:${again.ready.adminListen?.port}`;
  const status = await statusOf(again);
  equal(status.supernodes[0]?.reachable, true);
  equal(status.receivedBytes.fromSupernode, 0);
  match(await (await fetch(`${admin}/metrics`)).text(), /^sampan_agent_blobs 1$/m);
  match(await (await fetch(`${admin}/debug`)).text(), new RegExp(digest));
});

test("an agent that joined at one supernode knows a second with the same keys", async (context) => {
  const world = await createWorld(context);
  const agent = await startAgent(context, world, "a");
  const second = join(world.directory, "second");
  await cp(join(world.directory, "registry", "cluster"), join(second, "cluster"), {
    recursive: true,
    // The supernode may be recording the join, in a file that it then renames.
    filter: (path) => !path.endsWith(".new"),
  });
  const flags = { supernodeListen: free, adminListen: "off", supernodes: world.supernode.address };
  const resolved = resolveConfig([readFlags(flags)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const { config } = resolved.value;
  const stopping = new AbortController();
  const data = { path: second, create: "directory" } as const;
  const running = runSupernode(env, { config, data, version: "1.2.3" }, stopping.signal);
  const known = async (): Promise<readonly string[]> => {
    return (await readFile(join(world.directory, "a", "supernode"), "utf8")).trim().split("\n");
  };
  while ((await known()).length < 2) await env.clock.sleep(20);
  const [first, other = ""] = await known();
  equal(first, world.supernode.address);
  const wish = { config, dataDirectory: second, lifeMs: 60_000 };
  const invited = await createJoinToken(env, wish);
  ok(invited.ok && invited.value.address === other, "who joins there is sent there");
  await agent.stop();
  // The first may be gone for good: the agent starts with both.
  const again = await startAgent(context, world, "a", null);
  deepEqual(again.ready.supernodes, [first, other]);
  stopping.abort();
  equal((await running).ok, true);
});

test("one directory has one agent, and none that has not joined", async (context) => {
  const world = await createWorld(context);
  const { signal } = new AbortController();
  // One of its supernodes is away: it joins at the other.
  const addresses = ["127.0.0.1:1", world.supernode.address];
  const invited = { join: { addresses, token: world.supernode.createToken(60_000) } };
  const joined = await joinOnly(env, { ...role(world, "a", null), ...invited }, signal);
  ok(joined.ok, JSON.stringify(joined));
  await startAgent(context, world, "a", null);
  const twice = startAgent(context, world, "a", null);
  await twice.then(
    () => ok(false, "a second one runs"),
    (error: Error) => match(error.message, /a is in use by another sampan, process \d+/),
  );
  const stranger = startAgent(context, world, "b", null);
  await stranger.then(
    () => ok(false, "it runs without a cluster"),
    (error: Error) => match(error.message, /b belongs to no cluster yet: join one/),
  );
  ok(!(await readdir(join(world.directory, "b"))).includes("LOCK"));
});

test("an evicted node pulls from the registry alone, until it is taken back", async (context) => {
  let world = await createWorld(context);
  const agent = await startAgent(context, world, "a");
  const other = await startAgent(context, world, "b");
  const { node } = await statusOf(agent);
  const evict = async (undo: boolean) => {
    const linked = async () => [node, (await statusOf(other)).node];
    const dataDirectory = join(world.directory, "registry");
    return await changeEviction({ dataDirectory, node: node.slice(0, 12), undo, linked });
  };
  equal(await pullsBySwarm(world, agent), true);
  deepEqual(await evict(false), { ok: true, value: node });
  while ((await statusOf(agent)).supernodes[0]?.reachable === true) await env.clock.sleep(20);
  equal(await pullsBySwarm(world, agent), false);
  equal(await pullsBySwarm(world, other), true);
  const told = `this node was evicted from the cluster; \`sampan swarm evict --undo ${node}\``;
  ok(logged.some((line) => line.includes(told)));

  await agent.stop();
  world = await restartWorld(context, world);
  const again = await startAgent(context, world, "a", null);
  equal(await pullsBySwarm(world, again), false);
  await again.stop();
  // A token does not help the same key, though what it had of the cluster is gone.
  await rm(join(world.directory, "a", "cluster", "node.crt"));
  await startAgent(context, world, "a").then(
    () => ok(false, "it joined again"),
    (error: Error) => match(error.message, /this node was evicted/),
  );

  deepEqual(await evict(true), { ok: true, value: node });
  await env.clock.sleep(1_500);
  equal(await pullsBySwarm(world, await startAgent(context, world, "a")), true);
});

/** Serves one file without ranges, and counts the requests that are not a one-byte probe. */
async function serveFile(context: TestContext, content: Uint8Array) {
  const origin = { host: "", reads: 0 };
  const server = createServer((request, response) => {
    if (request.headers.range !== "bytes=0-0") origin.reads++;
    response.writeHead(200, { etag: '"1"', "content-length": content.length }).end(content);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    server.closeAllConnections();
    server.close();
  });
  origin.host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return origin;
}

/** Returns the file, or the message of the refusal. */
async function getFile(
  { ready }: Started<AgentReady>,
  url: string,
  disableBackToSource: boolean,
): Promise<Buffer | string> {
  const address = `127.0.0.1:${ready.listen.port}`;
  const source = createAgentFileSource(env, { address, disableBackToSource });
  const file = { url, headers: [], filteredQueryParams: [] };
  const { signal } = new AbortController();
  try {
    const info = await source.stat(file, signal);
    if (!info.ok) return info.error.message;
    const read = await source.read(file, info.value, { start: 0, end: null }, signal);
    if (!read.ok) return read.error.message;
    return Buffer.concat(await Array.fromAsync(read.value));
  } finally {
    source.close();
  }
}

test("a supernode reads only its own registry and the listed private hosts", async (context) => {
  const content = Buffer.from(env.random.bytes(100_000));
  const [listed, unlisted] = [await serveFile(context, content), await serveFile(context, content)];
  const directory = await mkdtemp(join(temporary, "agent-"));
  const world = await startWorld(context, directory, { listen: free, privateSources: listed.host });
  const agent = await startAgent(context, world, "a");
  deepEqual(await getFile(agent, `http://${listed.host}/a.bin`, true), content);
  const byName = unlisted.host.replace("127.0.0.1", "localhost");
  for (const base of [`http://${unlisted.host}`, `http://${byName}`, `ftp://${byName}`])
    match(
      String(await getFile(agent, `${base}/a.bin`, true)),
      /are not allowed; .*--private-sources/,
    );
  equal(unlisted.reads, 0);
  deepEqual(await getFile(agent, `http://${unlisted.host}/a.bin`, false), content);
  equal(await pullsBySwarm(world, agent), true);
  const mirror = `http://127.0.0.1:${agent.ready.listen.port}`;
  const refused = await fetch(`${mirror}/v2/app/manifests/1?ns=${unlisted.host}`);
  match(`${refused.status} ${await refused.text()}`, /^502 .*--private-sources/);
  const health = new URL("/api/v2.0/system/health?refresh=true", world.registry);
  const report = await (await fetch(health, { headers: { authorization } })).text();
  for (const host of [byName, unlisted.host]) ok(report.includes(host), report);
  await agent.stop();
  await world.stop();
});

test("a file stays cached across restarts, and the allowlist applies to it", async (context) => {
  const content = Buffer.from(env.random.bytes(1_500_000));
  const origin = await serveFile(context, content);
  const url = `http://${origin.host}/a.bin`;
  const before = await createWorld(context);
  const first = await startAgent(context, before, "a");
  deepEqual(await getFile(first, url, true), content);
  await first.stop();
  await before.stop();
  const places = { listen: free, supernodeListen: before.supernode.address, sources: origin.host };
  const world = await startWorld(context, before.directory, places);
  const agent = await startAgent(context, world, "a", null);
  deepEqual(await getFile(agent, url, true), content);
  deepEqual([origin.reads, (await statusOf(agent)).receivedBytes.fromSupernode], [1, 0]);

  const unlisted = `http://${(await serveFile(context, content)).host}/a.bin`;
  match(String(await getFile(agent, unlisted, true)), /is not in the list of allowed sources/);
  deepEqual(await getFile(agent, unlisted, false), content);

  const address = `127.0.0.1:${agent.ready.listen.port}`;
  const { signal } = new AbortController();
  equal(await servesFiles(env, address, signal), true);
  equal(await servesFiles(env, origin.host, signal), false);
  const json = { "content-type": "application/json" };
  const file = { url, headers: [], filteredQueryParams: [] };
  const query = JSON.stringify({ file, disableBackToSource: false });
  for (const [headers, body, expected] of [
    [json, query, /"bytes":1500000/],
    [{ ...json, origin: "http://page.example" }, query, /"status":403/],
    [{ "content-type": "text/plain" }, query, /"status":403/],
    [json, query.replace("[]", "[1]"), /"status":400/],
    [json, "{", /"status":400/],
  ] as const) {
    const request = { method: "POST", headers, body };
    match(await (await fetch(`http://${address}/sampan/v1/files/stat`, request)).text(), expected);
  }
  await agent.stop();
  await world.stop();
});

/** Waits until the swarm's findings are those of these checks. */
async function untilFindings(url: string, checks: readonly string[]): Promise<void> {
  for (let tries = 0; ; tries++) {
    const report = (await (
      await fetch(url, { headers: { authorization } })
    ).json()) as ApiHealthReport;
    const found = report.findings.map(({ check }) => check).filter((it) => it.startsWith("swarm-"));
    if (found.join() === checks.join() || tries === 300) return deepEqual(found, checks);
    await env.clock.sleep(50);
  }
}

const healthOf = ({ registry }: World) => `${registry}api/v2.0/system/health?refresh=true`;
const findingsOf = ({ ready }: Started<AgentReady>) =>
  `http://127.0.0.1:${ready.adminListen?.port}/findings`;

test("an old CA and an old agent are reported until they are replaced", async (context) => {
  const directory = await mkdtemp(join(temporary, "agent-"));
  await createClusterKeys(env, join(directory, "old"));
  const request = "req -x509 -config /dev/null -subj /CN=old -key authority.key -out authority.crt";
  const options = "-days 5 -addext basicConstraints=CA:TRUE";
  execFileSync("openssl", `${request} ${options}`.split(" "), { cwd: join(directory, "old") });
  await createClusterKeys(env, join(directory, "new"));
  const startWith = (keys: string) =>
    startWorld(context, directory, { listen: free, clusterKeys: join(directory, keys) });
  const before = await startWith("old");
  const oldRole = { ...role(before, "a", before.supernode.createToken(60_000)), version: "1.1.10" };
  const old = await start<AgentReady>(context, (showReady, signal) =>
    runAgent(env, { ...oldRole, showReady }, signal),
  );
  await untilFindings(healthOf(before), ["swarm-ca-expiry", "swarm-old-version"]);
  await before.stop();
  await untilFindings(findingsOf(old), ["swarm-ca-expiry", "swarm-supernode-unreachable"]);
  match(await env.renderMetrics(), /findings\{check="swarm-ca-expiry",severity="error"\} 1/);
  await old.stop();

  const after = await startWith("new");
  const upgraded = await startAgent(context, after, "a");
  await untilFindings(findingsOf(upgraded), []);
  await untilFindings(healthOf(after), []);
  await upgraded.stop();
  await after.stop();
});

test("a registry reports a remote supernode that hangs or has a full cache", async (context) => {
  const directory = await mkdtemp(join(temporary, "agent-"));
  const hung = createServer().listen(0, "127.0.0.1");
  await once(hung, "listening");
  context.after(() => hung.close());
  const preheatListen = `127.0.0.1:${(hung.address() as AddressInfo).port}`;
  const preheatToken = "a-token-that-is-long-enough";
  const supernodeUrls = `http://${preheatListen}`;
  const world = await startWorld(context, directory, { listen: free, supernodeUrls, preheatToken });
  await untilFindings(healthOf(world), ["swarm-supernode-unreachable"]);
  hung.close().closeAllConnections();
  for (const [diskReserve, ...checks] of [["1000TiB", "swarm-cache-full"], ["1MiB"]] as const) {
    const ports = { supernodeListen: free, adminListen: "off", preheatListen };
    const resolved = resolveConfig([readFlags({ ...ports, preheatToken, diskReserve })]);
    if (!resolved.ok) throw new Error(resolved.error.join());
    const data = { path: join(directory, "supernode"), create: "directory" } as const;
    const stopping = new AbortController();
    const { config } = resolved.value;
    const running = runSupernode(env, { config, data, version: "1.2.3" }, stopping.signal);
    await untilFindings(healthOf(world), checks).finally(() => stopping.abort());
    await running;
  }
  await world.stop();
});
