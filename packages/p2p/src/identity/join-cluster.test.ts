import assert from "node:assert/strict";
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { serveLinks, type TestServer } from "../wire/testing/link-server.ts";
import { joinCluster } from "./join-cluster.ts";
import { createTestCluster, type TestCluster } from "./testing/test-cluster.ts";
import { renewalAgeMs } from "./validity.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const hourMs = 3_600_000;

interface Home extends TestCluster {
  readonly server: TestServer;
  /** A directory for an agent's credentials. */
  readonly agentDirectory: string;
}

async function homeFor(context: TestContext, world: Env = env): Promise<Home> {
  const made = await createTestCluster(world);
  const { cluster } = made;
  const server = await serveLinks(world, {
    identity: () => cluster.identity(),
    registrar: cluster,
  });
  context.after(async () => {
    await server.close();
    await made.remove();
  });
  return { ...made, server, agentDirectory: join(dirname(made.directory), "agent") };
}

test("a node joins once, and is the same node after a restart without a supernode", async (context) => {
  const { cluster, server, agentDirectory: directory } = await homeFor(context);
  const token = cluster.createToken(hourMs);
  const { address } = server;
  const first = (await joinCluster(env, { address, token, directory })).identity();
  assert.equal(first.role, "agent");
  for (const name of await readdir(directory)) {
    assert.equal((await stat(join(directory, name))).mode & 0o777, 0o600, name);
  }
  await server.close();
  const kept = { address, token: null, directory };
  assert.deepEqual(strip((await joinCluster(env, kept)).identity()), strip(first));
  // The response was lost: the key exists, and the node requests a certificate again.
  await rm(join(directory, "node.crt"));
  await assert.rejects(joinCluster(env, { ...kept, token }), { code: "unreachable" });
  await assert.rejects(joinCluster(env, kept), { code: "token", message: /give it a join token/ });
});

function strip({
  node,
  certificate,
  expiresMs,
}: {
  node: string;
  certificate: string;
  expiresMs: number;
}) {
  return { node, certificate, expiresMs };
}

test("a node sends its token only to a supernode of that cluster", async (context) => {
  const home = await homeFor(context);
  const other = await homeFor(context);
  const agent = await home.agent();
  const agentServer = await serveLinks(env, { identity: () => agent });
  context.after(() => agentServer.close());
  const token = home.cluster.createToken(hourMs);
  const directory = home.agentDirectory;
  for (const { address } of [other.server, agentServer]) {
    await assert.rejects(joinCluster(env, { address, token, directory }), {
      code: "untrusted",
      message: /not a supernode of the cluster that issued the join token/,
    });
  }
});

test("a supernode's refusal reaches the node word for word", async (context) => {
  const home = await homeFor(context);
  const { address } = home.server;
  const directory = home.agentDirectory;
  // The node's clock is behind, so only the supernode sees the token as expired.
  const clock = { ...env.clock, now: () => env.clock.now() - 600_000 };
  const token = home.cluster.createToken(-300_000);
  const joining = joinCluster({ ...env, clock }, { address, token, directory });
  await assert.rejects(joining, { code: "refused", message: /the join token expired at/ });
  const early = joinCluster(env, { address, token, directory });
  await assert.rejects(early, { code: "token", message: /the join token expired at/ });
});

test("a node with a token of another cluster moves there, with the same key", async (context) => {
  const first = await homeFor(context);
  const second = await homeFor(context);
  const directory = first.agentDirectory;
  const joinAt = async (home: Home) => {
    const token = home.cluster.createToken(hourMs);
    return (await joinCluster(env, { address: home.server.address, token, directory })).identity();
  };
  const before = await joinAt(first);
  const moved = await joinAt(second);
  assert.equal(moved.node, before.node);
  assert.equal(moved.authority, second.cluster.identity().authority);
});

test("join keys admit a node after its certificate expired, and to a new cluster", async (context) => {
  let byMs = -100 * 24 * hourMs;
  const world = { ...env, clock: { ...env.clock, now: () => env.clock.now() + byMs } };
  const first = await homeFor(context, world);
  const directory = first.agentDirectory;
  const options = { token: null, joinKeys: first.directory, directory };
  const old = await joinCluster(world, { ...options, address: first.server.address });
  const expired = old.identity();

  byMs = 0;
  const { cluster } = first;
  const server = await serveLinks(env, { identity: () => cluster.identity(), registrar: cluster });
  context.after(() => server.close());
  const restarted = await joinCluster(env, { ...options, address: server.address });
  assert.equal(restarted.identity().node, expired.node);
  assert.ok(restarted.identity().expiresMs > env.clock.now());

  // A process that kept running through the outage joins again too.
  const abort = new AbortController();
  const running = old.run(() => [server.address], abort.signal);
  while (old.identity() === expired) await env.clock.sleep(1);
  abort.abort();
  await running;
  assert.ok(old.identity().expiresMs > env.clock.now());

  const second = await homeFor(context);
  const there = { ...options, joinKeys: second.directory, address: second.server.address };
  const moved = await joinCluster(env, there);
  assert.equal(moved.identity().authority, second.cluster.identity().authority);

  await writeFile(join(directory, "node.crt"), "");
  assert.equal((await joinCluster(env, there)).identity().node, expired.node);
});

test("a new join key shuts out the holders of the old one without a restart", async (context) => {
  // A busy machine must not look like a file system that hangs.
  const sleep = (ms: number, signal?: AbortSignal) =>
    env.clock.sleep(ms < 1_000 ? ms : 60_000, signal);
  const patient = { ...env, clock: { ...env.clock, sleep } };
  const { cluster, directory, server, agentDirectory } = await homeFor(context, patient);
  const joinWith = (token: string) =>
    joinCluster(env, { address: server.address, token, directory: agentDirectory });
  const old = cluster.createToken(hourMs);
  await writeFile(join(directory, "join.key"), Buffer.alloc(32, 7).toString("base64"));
  const stopping = new AbortController();
  const following = cluster.followEvictions(() => undefined, stopping.signal);
  stopping.abort();
  await following;
  await assert.rejects(joinWith(old), /token/);
  await joinWith(cluster.createToken(hourMs));
});

test("missing and damaged join keys are reported", async (context) => {
  const home = await homeFor(context);
  const options = { address: home.server.address, token: null, directory: home.agentDirectory };
  const joinWith = (joinKeys: string) => joinCluster(env, { ...options, joinKeys });
  await assert.rejects(joinWith(join(home.directory, "none")), /has no join keys: copy/);
  await writeFile(join(home.directory, "join.key"), "short");
  await assert.rejects(joinWith(home.directory), /invalid join keys .* must contain 32 bytes/);
});

test("a node renews its certificate in time, at another supernode if its own is gone", async (context) => {
  let byMs = 0;
  const { clock } = env;
  const moved = { ...clock, now: () => clock.now() + byMs };
  // Each sleep takes a millisecond, and an hour of the wall clock.
  const sleep: Env["clock"]["sleep"] = async (_ms, signal) => {
    await clock.sleep(1, signal);
    byMs += hourMs;
  };
  const {
    cluster,
    server,
    agentDirectory: directory,
  } = await homeFor(context, { ...env, clock: moved });
  const world = { ...env, clock: { ...moved, sleep } };
  const options = { address: server.address, token: cluster.createToken(hourMs), directory };
  const member = await joinCluster(world, options);
  const first = member.identity();
  const abort = new AbortController();
  // The supernode that the node joined through may no longer exist.
  const running = member.run(() => ["127.0.0.1:1", server.address], abort.signal);
  while (member.identity() === first) await clock.sleep(1);
  abort.abort();
  await running;
  const second = member.identity();
  assert.equal(second.node, first.node);
  const movedMs = second.expiresMs - first.expiresMs;
  assert.ok(Math.abs(movedMs / renewalAgeMs - 1) < 0.01, `${movedMs} ms`);
  const kept = await joinCluster(world, { ...options, token: null });
  assert.ok(kept.identity().expiresMs >= second.expiresMs);
});
