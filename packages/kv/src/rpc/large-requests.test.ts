import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Tikv } from "../proto/tikvpb.ts";
import { encodeFramed, IncomingMessages } from "./framing.ts";
import { LargeRequests } from "./large-requests.ts";

const MiB = 2 ** 20;
const { BatchCommands, RawBatchGet, RawPut } = Tikv.methods;

/** There is room for one message of 2 MiB. */
function open() {
  const world = createSimulatedWorld(1);
  const large = new LargeRequests(world.env.clock, 10 * MiB, "standalone");
  const put = (bytes: number) => {
    const stream = new PassThrough();
    stream.write(encodeFramed(RawPut.request, { value: Buffer.alloc(bytes) }));
    const messages = new IncomingMessages(stream, RawPut.request, "identity", {
      large,
      streams: false,
    });
    return { stream, messages, read: messages.next() };
  };
  return { world, large, put };
}

test("a large message waits until an earlier call ends, and a short one passes", async () => {
  const { put } = open();
  const [first, cancelled, last] = [put(2 * MiB), put(2 * MiB), put(2 * MiB)];
  await Promise.all([first.read, put(100).read]);
  assert.equal(await Promise.race([last.read, setImmediate("waiting")]), "waiting");
  assert.ok(last.stream.isPaused());
  cancelled.messages.close();
  first.messages.close();
  await assert.rejects(cancelled.read, /has ended/);
  assert.equal((await last.read).done, false);
});

test("a call that is stuck holds up the next large message only for a while", async () => {
  const { put, world } = open();
  await put(2 * MiB).read;
  const next = put(2 * MiB);
  await world.drive(world.env.clock.sleep(6_000));
  assert.equal((await next.read).done, false);
});

test("a compressed message counts with its full size, and a short one passes", async () => {
  const { large } = open();
  const put = async (bytes: number) => {
    const zipped = gzipSync(RawPut.request.encode({ value: Buffer.alloc(bytes) }));
    const frame = Buffer.concat([Buffer.of(1, 0, 0, 0, 0), zipped]);
    frame.writeUInt32BE(zipped.length, 1);
    const stream = new PassThrough().end(frame);
    const messages = new IncomingMessages(stream, RawPut.request, "gzip", {
      large,
      streams: false,
    });
    await messages.next();
    return messages;
  };
  await assert.rejects(put(11 * MiB), /larger than 10485760 bytes/);
  const first = await put(2 * MiB);
  const next = large.expand(async () => Buffer.alloc(2 * MiB));
  await put(100);
  assert.equal(await Promise.race([next, setImmediate("waiting")]), "waiting");
  first.close();
  assert.equal((await next).plain.length, 2 * MiB);
});

test("a message that can never fit is refused", () =>
  assert.rejects(open().put(11 * MiB).read, /larger than 10485760 bytes/));

test("an HTTP/2 stream of batches goes on after each pause", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.after(() => {
    client.destroy();
    server.close();
  });
  const requests = [{ type: "rawPut", value: { value: Buffer.alloc(2 * MiB) } }];
  const frame = encodeFramed(BatchCommands.request, { requests, requestIds: [1n] });
  client
    .request({ ":method": "POST" })
    .on("error", () => undefined)
    .end(Buffer.concat([frame, frame, frame]));
  const [stream] = await once(server, "stream");
  stream.on("error", () => undefined);
  const intake = { large: open().large, streams: true };
  let count = 0;
  for await (const _ of new IncomingMessages(stream, BatchCommands.request, "identity", intake))
    count += 1;
  assert.equal(count, 3);
});

test("a long response is encoded in parts, without a copy of its long values", () => {
  const values = [0, 10, 60_000, 30_000, 300_000].map((bytes) => randomBytes(bytes));
  const pairs = Array.from({ length: 100 }, (_, at) => ({
    key: Buffer.of(at),
    value: values[at % 5],
  }));
  const parts: Uint8Array[] = [];
  const first = encodeFramed(RawBatchGet.response, { pairs }, parts);
  const whole = encodeFramed(RawBatchGet.response, { pairs });
  assert.ok(parts.some((part) => part === values[4]));
  assert.ok(Buffer.concat([first, ...parts.toReversed()]).equals(whole));
});
