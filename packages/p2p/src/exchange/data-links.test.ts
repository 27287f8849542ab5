// Transfers over real TLS and files, in worker threads and with compression.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Worker } from "node:worker_threads";
import zlib from "node:zlib";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest, pieceCount, pieceRange } from "@sampan/oci/model";
import { createTestCluster } from "../identity/testing/test-cluster.ts";
import { openFilePieces } from "../pieces/files.ts";
import type { ThreadCommand, ThreadEvent } from "../transfer/thread-messages.ts";
import { createDialer } from "../wire/tls-link.ts";
import { DataLinks, dataLinkIdleMs } from "./data-links.ts";
import { Peer } from "./peer-session.ts";
import { startTlsNode, type TlsNodeDeps } from "./testing/tls-node.ts";

const content = Buffer.from(randomBytes(600_000).toString("hex"));
const digest = computeDigest(content);
const pieces = pieceCount(content.length);
const thresholds = { bytesPerMs: 0, downloadBytes: 0, peerBytes: 0 };
const { signal } = new AbortController();

/** Starts a supernode that has no pieces yet. */
async function startSwarm(context: TestContext) {
  const logged: string[] = [];
  const stream = { write: (line: string) => logged.push(line) > 0 };
  const real = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  const skipped = { ms: 0 };
  const monotonic = () => real.clock.monotonic() + skipped.ms;
  const env: Env = { ...real, clock: { ...real.clock, monotonic } };
  const keys = await createTestCluster(env);
  const root = await mkdtemp(join(tmpdir(), "sampan-data-links-"));
  const stops: (() => Promise<void>)[] = [];
  context.after(async () => {
    await Promise.all(stops.map((stop) => stop()));
    await keys.remove();
    await rm(root, { recursive: true });
  });
  const start = async (deps: Omit<TlsNodeDeps, "pieces" | "uploadRate">) => {
    const { node } = deps.identity;
    const store = await openFilePieces(env, { directory: join(root, node), bytesMax: 1e8 });
    const started = await startTlsNode(env, { ...deps, pieces: store, uploadRate: null });
    stops.push(started.stop);
    const expiresMs = env.clock.now() + 600_000;
    const ticket = keys.cluster.signer.ticket({
      opening: 1,
      isSure: true,
      digest,
      node,
      expiresMs,
    });
    const held = await store.open(digest, content.length);
    return { ...started, swarm: started.exchange.enter({ held, ticket, shared: true }) };
  };
  const { signer } = keys.cluster;
  const supernode = await start({ identity: keys.cluster.identity(), signer, compresses: true });
  const seed = async (count = pieces) => {
    for (let piece = 0; piece < count; piece++) {
      const { start, end } = pieceRange(content.length, piece);
      await supernode.swarm.fromSource(piece, content.subarray(start, end));
    }
  };
  const untilLogged = async (text: string) => {
    while (!logged.some((line) => line.includes(text))) await env.clock.sleep(5);
  };
  return { env, real, keys, skipped, start, supernode, seed, untilLogged };
}

/** Adds an agent, and returns once its thread has dialed. `isStranger` dials with another node's key. */
async function startWithThread(
  context: TestContext,
  { compresses = false, isStranger = false } = {},
) {
  const cluster = await startSwarm(context);
  const identity = await cluster.keys.agent();
  const shown = isStranger ? await cluster.keys.agent() : identity;
  const threads = { identity: () => shown, thresholds };
  const agent = await cluster.start({ identity, signer: null, threads, compresses });
  await agent.connect(cluster.supernode.address);
  const started = once(process, "worker");
  await cluster.seed(1);
  const [worker] = (await started) as [Worker];
  await once(worker, "message");
  const finish = async () => {
    await cluster.seed();
    assert.equal(await agent.swarm.complete, true);
    assert.ok(content.equals(await agent.swarm.held.read(0, content.length)));
    assert.equal(agent.swarm.traffic.supernode, content.length);
  };
  return { ...cluster, agent, worker, finish };
}

for (const compresses of [false, true]) {
  test(`a thread writes the pieces and ends when idle (compression: ${compresses})`, async (context) => {
    const { worker, finish, skipped } = await startWithThread(context, { compresses });
    const events: string[] = [];
    worker.on("message", ({ type }: ThreadEvent) => events.push(type));
    await finish();
    assert.ok(events.includes("written"));
    skipped.ms = dataLinkIdleMs;
    await once(worker, "exit");
  });
}

for (const step of ["expect", "write"]) {
  test(`a download survives a thread that dies at the last ${step}`, async (context) => {
    const { agent, seed, worker, finish } = await startWithThread(context);
    await seed(pieces - 1);
    for (let piece = 0; piece < pieces - 1; piece++) await agent.swarm.wait(piece, signal);
    const post = worker.postMessage.bind(worker);
    worker.postMessage = (command: ThreadCommand) => {
      if (command.type === step) void worker.terminate();
      else post(command);
    };
    await Promise.all([finish(), once(worker, "exit")]);
  });
}

test("a corrupt piece on a data link is not stored, and its sender is banned", async (context) => {
  const { agent, supernode, seed, untilLogged } = await startWithThread(context);
  await seed(pieces - 1);
  for (let piece = 0; piece < pieces - 1; piece++) await agent.swarm.wait(piece, signal);
  supernode.swarm.held.read = async (start, end) => randomBytes(end - start);
  await seed();
  await untilLogged("does not match its signed hash");
  assert.equal(agent.swarm.held.have.has(pieces - 1), false);
});

test("pieces stay on the control link if the data link is refused", async (context) => {
  const { finish, untilLogged } = await startWithThread(context, { isStranger: true });
  await untilLogged("a data link requires a control link");
  await finish();
});

test("a data link accepts no requests, and closes with its control link", async (context) => {
  const { env, keys, supernode } = await startSwarm(context);
  const identity = await keys.agent();
  const introduction = () => ({ name: "", address: "", zone: "" });
  const dial = (dataLinks: boolean) =>
    createDialer(env, () => identity, introduction, { dataLinks }).dial(
      supernode.address,
      {},
      signal,
    );
  const control = await dial(false);
  let onAccepted = (): void => undefined;
  control.receive(() => onAccepted());
  const dialData = async () => {
    const accepted = new Promise<void>((resolve) => {
      onAccepted = resolve;
    });
    const link = await dial(true);
    link.receive(({ type }) => assert.fail(`received ${type}`));
    await accepted;
    return link;
  };
  const first = await dialData();
  first.send({ type: "take", channel: 1, piece: 0 });
  assert.match(await first.closed, /take message on a data link/);
  const second = await dialData();
  control.close("finished");
  assert.equal(await second.closed, "finished");
});

test("an agent relays a piece in the compressed form that it received", async (context) => {
  const { real, keys, start, supernode, seed } = await startSwarm(context);
  const call = "zstdCompress" in zlib ? "zstdCompress" : "brotliCompress";
  const { mock } = context.mock.method(zlib, call as "brotliCompress");
  const first = await start({ identity: await keys.agent(), signer: null, compresses: true });
  const second = await start({ identity: await keys.agent(), signer: null, compresses: true });
  await first.connect(supernode.address);
  await seed(1);
  await first.swarm.wait(0, signal);
  second.swarm.addPeers([{ node: first.identity.node, address: first.address, zone: "" }]);
  await second.swarm.wait(0, signal);
  assert.equal(mock.callCount(), 1);
  const sent = /outcome="compressed"\} (\d+)/.exec(await real.renderMetrics());
  assert.ok(Number(sent?.[1]) >= 2 * pieceRange(content.length, 0).end);
});

test("data links take only the places that control links leave", async (context) => {
  const { env, keys, supernode } = await startSwarm(context);
  const identity = await keys.agent();
  const introduction = () => ({ name: "agent", address: "", zone: "" });
  const link = await createDialer(env, () => identity, introduction).dial(
    supernode.address,
    {},
    signal,
  );
  const peer = new Peer(1, link);
  const counts = { control: 64, dialed: 0 };
  const identify = () => {
    counts.dialed += 1;
    return identity;
  };
  const links = new DataLinks(env, {
    threads: { identity: identify, thresholds },
    controlLinks: () => counts.control,
    ban: (_, reason) => assert.fail(reason),
    onClosed: () => undefined,
  });
  context.after(() => links.close());
  link.receive(({ type }) => type === "data-link-accepted" && links.onAccepted(peer));
  const load = { bytesPerMs: 1, downloadBytes: 1 };
  links.onPiece(peer, load);
  assert.equal(counts.dialed, 0);

  counts.control = 63;
  links.onPiece(peer, load);
  while (links.forRequest(peer) === null) await env.clock.sleep(5);
  links.sweep();
  assert.notEqual(links.forRequest(peer), null);
  counts.control = 64;
  links.sweep();
  assert.equal(links.forRequest(peer), null);
});
