// The memory that a client's stream retains.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Replication } from "../proto/replicationpb.ts";
import { connectRpc } from "./client.ts";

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
  const encode = () => Buffer.alloc(4096);
  const { Deliver } = Replication.methods;
  const methods = { Deliver: { ...Deliver, request: { ...Deliver.request, encode } } };
  let retained = Infinity;
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      retained = bufferBytes() - before;
      response.stream.respond({ "grpc-status": "0" }, { endStream: true });
    });
  });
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
    for (let count = 0; count < 200; count++) yield {};
  }
  const padded = { ...Replication, methods } as unknown as typeof Replication;
  for await (const _ of connection.client(padded).Deliver(frames()));
  assert.ok(retained < 400_000, `${retained} bytes are retained`);
});
