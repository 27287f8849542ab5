import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, type TestContext, test } from "node:test";
import { brotliCompressSync, constants, gzipSync } from "node:zlib";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { mutateBytes } from "@sampan/oci/testing/fuzz";
import type { NodeIdentity } from "../identity/identity.ts";
import { createTestCluster, type TestCluster } from "../identity/testing/test-cluster.ts";
import { CompressingSender } from "./compressing-sender.ts";
import { Compressor, decompress, jobsMax, looksCompressible } from "./compressor.ts";
import { type Feature, featuresOf } from "./features.ts";
import { FrameError } from "./fields.ts";
import type { Link } from "./link.ts";
import { LinkSpeed, probeBytes, probesMax } from "./link-speed.ts";
import { dataBytesMax, type MessageOf } from "./messages.ts";
import { serveLinks } from "./testing/link-server.ts";
import { createDialer } from "./tls-link.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const lines = Array.from({ length: 20_000 }, (_, index) => `line ${index * 7919}\n`).join("");
const text = Buffer.from(lines).subarray(0, dataBytesMax);
const place = { channel: 1, piece: 2, offset: 0 };
const part: MessageOf<"data"> = { type: "data", ...place, content: text };
let cluster: TestCluster;
let agent: NodeIdentity;

before(async () => {
  cluster = await createTestCluster(env);
  agent = await cluster.agent();
});
after(() => cluster.remove());

/** Returns both ends of a TLS link, and the bytes that compression has saved on it. */
async function connect(context: TestContext, features = featuresOf({ peerCompression: true })) {
  const saved = { bytes: 0 };
  const counter = (name: string) => ({
    add: (bytes = 1) => {
      if (name === "sampan_pieces_compression_saved_bytes_total") saved.bytes += bytes;
    },
  });
  const counting: Env = { ...env, metrics: { ...env.metrics, counter } };
  const server = await serveLinks(counting, { identity: () => cluster.cluster.identity() });
  context.after(() => server.close());
  const introduction = () => ({ name: "left", address: "", zone: "", features });
  const dialer = createDialer(counting, () => agent, introduction);
  const left = await dialer.dial(server.address, {}, new AbortController().signal);
  return { left, right: await server.next(), saved };
}

/** Sends the parts with a control message after each, closes the link and checks what arrived. */
async function transfer(from: Link, to: Link, parts: readonly Buffer[]): Promise<void> {
  const received: Buffer[] = [];
  from.receive(() => undefined);
  to.receive((message) => {
    if (message.type === "data") received.push(Buffer.from(message.content));
    else received.push(Buffer.from(message.type));
  });
  for (const content of parts) {
    const buffer = Buffer.from(content);
    assert.equal(await from.sendData({ ...part, content: buffer }), true);
    buffer.fill(0);
    from.send({ type: "pass", channel: 1 });
  }
  from.close("done");
  assert.equal(await to.closed, "done");
  const expected = parts.flatMap((content) => [content, Buffer.from("pass")]);
  assert.ok(Buffer.concat(received).equals(Buffer.concat(expected)));
}

function brotli(content: Uint8Array, windowBits = 18): Buffer {
  const { BROTLI_PARAM_QUALITY, BROTLI_PARAM_LGWIN } = constants;
  const params = { [BROTLI_PARAM_QUALITY]: 1, [BROTLI_PARAM_LGWIN]: windowBits };
  return brotliCompressSync(content, { params });
}

for (const sender of ["dialer", "server"]) {
  test(`compressed and plain frames from the ${sender} arrive in order`, async (context) => {
    const { left, right, saved } = await connect(context);
    const kinds = [text, randomBytes(dataBytesMax), Buffer.alloc(5000), text.subarray(0, 10)];
    const parts = Array.from({ length: 10 }, () => kinds).flat();
    await (sender === "dialer" ? transfer(left, right, parts) : transfer(right, left, parts));
    assert.ok(saved.bytes > dataBytesMax / 3, `${saved.bytes} bytes saved`);
  });
}

test("a node with compression off neither sends nor receives compressed data", async (context) => {
  const off = featuresOf({ peerCompression: false });
  const sending = await connect(context, off);
  await transfer(sending.left, sending.right, [text]);
  const receiving = await connect(context, off);
  await transfer(receiving.right, receiving.left, [text]);
  assert.deepEqual([sending.saved.bytes, receiving.saved.bytes], [0, 0]);
  assert.ok(sending.left.supports("files") && sending.right.supports("files"));
});

test("a feature from a later release is ignored", async (context) => {
  const later = "teleport" as Feature;
  const { left, right } = await connect(context, [later, "files"]);
  for (const link of [left, right]) {
    link.receive(() => undefined);
    assert.deepEqual(
      [later, "files", "want"].map((name) => link.supports(name as Feature)),
      [false, true, false],
    );
  }
});

test("an invalid compressed frame closes the link and delivers nothing", async (context) => {
  const check = async (content: Buffer, bytes: number, reason: RegExp, features?: Feature[]) => {
    const { left, right } = await connect(context, features);
    left.receive(() => undefined);
    right.receive((message) => assert.fail(`received ${message.type}`));
    left.send({ type: "compressed-data", header: place, bytes, content });
    left.send({ type: "pass", channel: 1 });
    assert.match(await left.closed, reason);
  };
  await check(brotli(text), text.length, /compression was not negotiated/, []);
  await check(brotli(Buffer.alloc(8 * 1024 * 1024)), dataBytesMax, /does not have 65536 bytes/);
  await check(brotli(Buffer.alloc(100_000)), 100_000, /invalid length/);
  await check(brotli(Buffer.alloc(0)), 0, /invalid length/);
  await check(brotli(text.subarray(1)), text.length, /does not have 65536 bytes/);
  await check(brotli(text).subarray(0, 100), text.length, /is corrupt/);
  await check(brotli(text, 24), text.length, /window of 18 bits/);
});

test("damaged compressed data has the declared size or is rejected", async () => {
  const { random } = createSimulatedWorld(1).env;
  let rejected = 0;
  for (let round = 0; round < 500; round += 1) {
    const original = text.subarray(0, 1 + random.int(3000));
    try {
      const content = await decompress(mutateBytes(random, brotli(original)), original.length);
      assert.equal(content.length, original.length);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      rejected += 1;
    }
  }
  assert.ok(rejected > 0);
});

test("a sample tells text from compressed and random data", () => {
  const { random } = createSimulatedWorld(1).env;
  assert.equal(looksCompressible(text), true);
  assert.equal(looksCompressible(random.bytes(dataBytesMax)), false);
  assert.equal(looksCompressible(gzipSync(random.bytes(30_000).join())), false);
});

test("data that does not shrink, or finds the compressor busy, is left as it is", async () => {
  const compressor = new Compressor(env);
  assert.equal(await compressor.compress(randomBytes(dataBytesMax)), null);
  const jobs = Array.from({ length: jobsMax + 1 }, () => compressor.compress(text));
  const skipped = (await Promise.all(jobs)).map((result) => result === null);
  assert.deepEqual(skipped, [...Array(jobsMax).fill(false), true]);
});

test("a wait for a CPU lowers the compressor's speed for a few seconds", async () => {
  let nowMs = 0;
  const compressor = new Compressor({ ...env, clock: { ...env.clock, monotonic: () => nowMs } });
  const idle = compressor.speed;
  const job = compressor.compress(text);
  nowMs += 100;
  await job;
  assert.ok(compressor.speed < idle / 5);
  nowMs += 10_000;
  assert.ok(compressor.speed > idle * 0.9);
});

test("a node that waits for a CPU compresses only while it sends little", async () => {
  let nowMs = 0;
  const compressor = new Compressor({ ...env, clock: { ...env.clock, monotonic: () => nowMs } });
  const job = compressor.compress(text);
  nowMs += 100;
  await job;
  assert.notEqual(await compressor.compress(text), null);
  compressor.count("incompressible", 4_000_000);
  assert.equal(await compressor.compress(text), null);
  nowMs += 10_000;
  assert.notEqual(await compressor.compress(text), null);
});

test("compression follows the speed of the link", async () => {
  let nowMs = 0;
  let bytesPerMs = 0;
  let last = "";
  const clock = { ...env.clock, monotonic: () => nowMs };
  const sender: CompressingSender = new CompressingSender(
    clock,
    new Compressor({ ...env, clock }),
    {
      write: async ({ type, content }) => {
        last = type;
        nowMs += content.length / bytesPerMs;
        return true;
      },
      ping: (number) => sender.pong(number),
    },
  );
  const lastAt = async (speed: number, frames: number): Promise<string> => {
    bytesPerMs = speed;
    for (let count = 0; count < frames; count += 1) await sender.send(part);
    return last;
  };
  assert.equal(await lastAt(1e6, 30), "data");
  assert.equal(await lastAt(6_000, 30), "compressed-data");
});

test("a link's speed counts time in the kernel's buffer, but not the sender's pauses", () => {
  const link = new LinkSpeed();
  for (const startMs of [0, 60_000]) {
    const numbers = [1, 2, 3].map(() => {
      link.wrote(probeBytes, 0);
      return link.probe(startMs) ?? 0;
    });
    link.answered(0, startMs + 1);
    for (const [index, number] of numbers.entries())
      link.answered(number, startMs + 64 * (index + 1));
    assert.equal(link.speed, probeBytes / 64);
  }
});

test("unanswered pings are limited", () => {
  const link = new LinkSpeed();
  const numbers = Array.from({ length: 2 * probesMax }, () => {
    link.wrote(probeBytes, 1);
    return link.probe(0);
  });
  assert.equal(numbers.filter((number) => number !== null).length, probesMax);
});
