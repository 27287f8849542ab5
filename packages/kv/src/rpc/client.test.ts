// The retry buffer of a client's stream.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Http2Server, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Replication } from "../proto/replicationpb.ts";
import { connectRpc } from "./client.ts";

async function deliver(
  t: TestContext,
  server: Http2Server,
  sizes: readonly number[],
  onTake?: (index: number) => Promise<void>,
) {
  let sent = 0;
  const encode = () => Buffer.alloc(sizes[sent++] ?? 0);
  const { Deliver } = Replication.methods;
  const methods = { Deliver: { ...Deliver, request: { ...Deliver.request, encode } } };
  await once(server.listen(0, "127.0.0.1"), "listening");
  const connection = connectRpc({
    host: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
  });
  t.after(() => {
    connection.close();
    server.close();
  });
  async function* frames() {
    for (const index of sizes.keys()) {
      await onTake?.(index);
      yield {};
    }
  }
  const padded = { ...Replication, methods } as unknown as typeof Replication;
  for await (const _ of connection.client(padded).Deliver(frames()));
}

test("a stream that gets no response does not retain the messages that it has sent", async (t) => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const bufferBytes = () => {
    // A collection frees buffers in the background, and the next one waits for that.
    collect();
    collect();
    return process.memoryUsage().arrayBuffers;
  };
  const before = bufferBytes();
  let retained = Infinity;
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      retained = bufferBytes() - before;
      response.stream.respond({ "grpc-status": "0" }, { endStream: true });
    });
  });
  await deliver(t, server, new Array(200).fill(4096));
  assert.ok(retained < 400_000, `${retained} bytes are retained`);
});

test("messages beyond the retry buffer arrive although the server does not respond", async (t) => {
  const sizes = [4_000_000, 1, 16_379, 16_380, 100, 1_000_000, 1];
  let received = 0;
  const server = createServer(async (request, response) => {
    for await (const chunk of request) received += chunk.length;
    response.stream.respond({ "grpc-status": "0" }, { endStream: true });
  });
  await deliver(t, server, sizes);
  const prefixBytes = 5;
  assert.equal(
    received,
    sizes.reduce((sum, bytes) => sum + prefixBytes + bytes, 0),
  );
});

test("a stream takes messages no faster than it sends them, so that its source can batch", async (t) => {
  const sizes = Array.from({ length: 500 }, () => 20);
  let received = 0;
  let aheadMax = 0;
  const server = createServer().on("stream", (stream: ServerHttp2Stream) => {
    stream.on("data", (chunk: Buffer) => {
      received += chunk.length / 25;
    });
    stream.on("end", () => stream.respond({ "grpc-status": 0 }, { endStream: true }));
  });
  await deliver(t, server, sizes, async (taken) => {
    // The first message waits for the connection.
    if (taken === 1) await once(server, "stream");
    aheadMax = Math.max(aheadMax, taken - received);
  });
  assert.ok(aheadMax < 100, `${aheadMax} messages were queued`);
});
