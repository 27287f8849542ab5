// Snapshots in the form that releases without table files use, over real gRPC. A node without table
// files stands for such a release.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { newMessage } from "@sampan/raft";
import { bytes } from "../../engine/conformance/engine-case.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { tablesIn } from "../../engine/tables/tables.ts";
import { BatchDecoder, createWriteBatch, decodeWriteBatch } from "../../engine/write-batch.ts";
import { Replication } from "../../proto/replicationpb.ts";
import { connectRpc } from "../../rpc/client.ts";
import { routes, serveRpc } from "../../rpc/server.ts";
import type { Envelope } from "../message-form.ts";
import { replicationHandlers, StoreLinks } from "../store-links.ts";
import { countRows, stageRows } from "./batch-stream.ts";
import { TableReceiver } from "./table-receiver.ts";
import { TableSender, type TableSenderDeps } from "./table-sender.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const members = {
  voters: [1],
  votersOutgoing: [],
  learners: [2],
  learnersNext: [],
  autoLeave: false,
};

const head = createWriteBatch();
head.put("raft", bytes("region"), bytes("record"));
const whole = createWriteBatch();
whole.append(head.encoded());
for (let at = 10; at < 40; at++) whole.put("default", bytes(`k${at}`), Buffer.alloc(300_000, at));
whole.put("write", bytes("k10"), bytes("version"));

function envelopeOf(group: number, data: Uint8Array): Envelope {
  const snapshot = { data, index: 7, term: 3, members };
  return { group, message: newMessage("snapshot", 2, { snapshot }), about: bytes("") };
}

async function linksTo(context: TestContext, handlers: ReturnType<typeof replicationHandlers>) {
  const host = "127.0.0.1";
  const server = await serveRpc(env, routes(Replication, handlers), { host, port: 0 });
  const connect = async () => connectRpc({ host, port: server.port });
  const links = new StoreLinks(env, { connect, lost: () => undefined });
  const ending = new AbortController();
  const running = links.run(ending.signal);
  context.after(async () => {
    ending.abort();
    await running;
    await server.drain(0);
  });
  return links;
}

test("a node without table files gets the streamed rows as one batch", async (context) => {
  const taken: Envelope[] = [];
  const links = await linksTo(
    context,
    replicationHandlers((envelope) => void taken.push(envelope)),
  );
  const data = createMemoryEngine(env, {});
  await data.write(whole, { sync: true });
  const send: TableSenderDeps["send"] = (group, message, ...stream) =>
    links.sendBatch(1, { group, message, about: bytes("") }, ...stream);
  const deps = { files: data.tables, isEnabled: () => false, batches: { data, send } };
  const sender = new TableSender(env, { ...deps, send: () => assert.fail() }, {});
  const range = { lower: bytes("a"), upper: bytes("z") };
  const rows = { view: data.snapshot(), range, families: ["default", "write"] as const };
  const batchRows = await countRows({ clock: env.clock, data }, head.encoded(), rows);
  sender.hold(rows);
  assert.equal(sender.hasRoom, false);
  const { message } = envelopeOf(1, head.encoded());
  assert.ok(await sender.send(1, message, { ...rows, batchRows }, () => true));
  assert.ok(whole.encoded().equals(taken[0]?.message.snapshot?.data ?? assert.fail()));
  assert.equal(sender.hasRoom, true);
});

test("a batch becomes table files as it arrives, also after one that was refused", async (context) => {
  const files = createMemoryEngine(env, {}).tables;
  const refusals: string[] = [];
  let asked = 0;
  let done: (changes: unknown) => void = () => undefined;
  const delivered = new Promise((resolve) => {
    done = resolve;
  });
  const receiver = new TableReceiver({
    clock: env.clock,
    files,
    refusal: ({ group }) => (group === 1 && ++asked > 6 ? "full" : null),
    deliver: async ({ message }) => {
      const data = Buffer.from(message.snapshot?.data ?? []);
      done({
        isSmall: data.length < 1_000,
        tables: tablesIn(data).length,
        changes: [...files.expand(data)],
      });
    },
  });
  const handlers = replicationHandlers(
    () => assert.fail(),
    null,
    null,
    (...stream) =>
      receiver.receiveBatch(...stream).catch((error) => void refusals.push(errorMessage(error))),
  );
  const links = await linksTo(context, handlers);
  for (const group of [1, 2]) links.send(1, envelopeOf(group, whole.encoded()));
  const [record, ...rows] = decodeWriteBatch(whole.encoded());
  const changes = [record, rows.at(-1), ...rows.slice(0, -1)];
  assert.deepEqual(await delivered, { isSmall: true, tables: 3, changes });
  assert.deepEqual([refusals, files.count], [["full"], 0]);
});

test("a batch that is cut off, or whose rows are out of order, is refused", async () => {
  const unordered = createWriteBatch();
  for (const key of ["b", "a"]) unordered.put("default", bytes(key), bytes(""));
  for (const piece of [head.encoded().subarray(0, -1), unordered.encoded()]) {
    async function* pieces() {
      yield piece;
    }
    const tables = stageRows(createMemoryEngine(env, {}).tables, pieces(), createWriteBatch());
    await assert.rejects(tables.next(), { code: "corrupt" });
  }
});

test("a batch is decoded wherever its pieces end", () => {
  const batch = createWriteBatch();
  for (const family of ["default", "write"] as const) {
    batch.put(family, bytes("a"), Buffer.alloc(200, 1));
    batch.put(family, bytes("b"), bytes(""));
    batch.delete(family, bytes("c"));
    batch.deleteRange(family, bytes("d"), bytes("e"));
  }
  const decoder = new BatchDecoder();
  const changes = [...batch.encoded()].flatMap((byte) => {
    assert.equal(decoder.isComplete, false);
    return [...decoder.take(Buffer.of(byte))];
  });
  assert.deepEqual(changes, [...decodeWriteBatch(batch.encoded())]);
  assert.ok(decoder.isComplete);
});
