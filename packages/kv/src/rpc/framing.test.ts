import { deepEqual, equal, ok } from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { BatchCommandsRequest, Tikv } from "../proto/tikvpb.ts";
import { IncomingMessages } from "./framing.ts";

function frame(id: number, { valueBytes = 0, isCompressed = false } = {}): Buffer {
  const plain = BatchCommandsRequest.encode({
    requests: [{ type: "rawPut", value: { value: Buffer.alloc(valueBytes) } }],
    requestIds: [BigInt(id)],
  });
  const bytes = isCompressed ? gzipSync(plain) : plain;
  const prefix = Buffer.of(Number(isCompressed), 0, 0, 0, 0);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

async function open() {
  const stream = new Readable({ read: () => undefined });
  const messages = new IncomingMessages(stream, Tikv.methods.BatchCommands.request, "gzip");
  await setImmediate();
  const readIds = async () => {
    const ids: number[][] = [];
    for await (const each of messages)
      ids.push((each as BatchCommandsRequest).requestIds.map(Number));
    return ids;
  };
  return { stream, readIds };
}

test("uncompressed frames that have gathered are read together, wherever their chunks end", async () => {
  const bytes = Buffer.concat([1, 2, 3, 4, 5].map((id) => frame(id, { isCompressed: id === 3 })));
  for (let cut = 1; cut < bytes.length; cut++) {
    const early = await open();
    const ids = early.readIds();
    const late = await open();
    for (const chunk of [bytes.subarray(0, cut), bytes.subarray(cut), null])
      for (const { stream } of [early, late]) stream.push(chunk);
    deepEqual((await ids).flat(), [1, 2, 3, 4, 5]);
    deepEqual(await late.readIds(), [[1, 2], [3], [4, 5]]);
  }
});

test("unread frames stop their source at a limit, and keep their order", async () => {
  const { stream, readIds } = await open();
  for (const id of [1, 2, 3]) ok(stream.push(frame(id, { valueBytes: 400_000 })));
  equal(stream.push(frame(4, { valueBytes: 2_000_000 })), false);
  stream.push(frame(5));
  stream.push(null);
  deepEqual(await readIds(), [[1, 2], [3], [4], [5]]);
});
