// Many reads at once from a client that does not read the responses, beside one that does.

// Reading a module takes real time, in which the simulation would run on.
import "./coprocessor/queries.ts";
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import type { Message } from "../proto/codec.ts";
import { RequestType } from "../proto/coprocessor.ts";
import { Op } from "../proto/kvrpcpb.ts";
import { Tikv } from "../proto/tikvpb.ts";
import type { Call } from "../rpc/handlers.ts";
import { rangeOf, rowKey, rowValue, scanOf } from "./coprocessor/testing/table-store.ts";
import { responseBytes } from "./response-size.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "./testing/store-world.ts";

const keys = Array.from({ length: 100 }, (_, handle) => rowKey(handle));
const pairs = keys.map((key) => ({ key, value: rowValue("x".repeat(3_000)) }));
const long = { key: rowKey(0), value: Buffer.alloc(310_000) };
const reads = {
  RawGet: { key: long.key },
  KvGet: { key: long.key, version: 20n },
  KvPessimisticLock: {
    mutations: keys.map((key) => ({ op: Op.pessimisticLock, key })),
    primaryLock: long.key,
    startVersion: 20n,
    forUpdateTs: 20n,
    returnValues: true,
  },
  RawScan: { limit: 100 },
  RawBatchScan: { ranges: [{}], eachLimit: 100 },
  RawBatchGet: { keys },
  KvScan: { limit: 100, version: 20n },
  KvBatchGet: { keys, version: 20n },
  Coprocessor: {
    tp: RequestType.dag,
    data: scanOf(false),
    startTs: 20n,
    ranges: [rangeOf(0, 100)],
  },
};
/** A connection is full with two unread responses. */
const queryBytes = 8 * 2 ** 20;

/** Writes the rows, and returns a function that reads them all and gives the size of the response. */
async function prepare({ regions, store }: StoreWorld, name: keyof typeof reads) {
  const context = contextOf(regions()[0] ?? assert.fail(), "v1");
  const rows = "key" in reads[name] ? pairs.with(0, long) : pairs;
  if (name.startsWith("Raw")) await call(store, "RawBatchPut", { context, pairs: rows });
  else {
    const txn = { context, startVersion: 10n };
    await call(store, "KvPrewrite", { ...txn, mutations: rows, primaryLock: keys[0] });
    await call(store, "KvCommit", { ...txn, keys, commitVersion: 11n });
  }
  const request = copied(Tikv.methods[name].request as Message<object>, {
    context,
    ...reads[name],
  });
  const handle = store.tikv[name] as (request: object, call: Call) => Promise<object>;
  return async (outbox: Call["outbox"]) =>
    responseBytes(await handle(request, { signal: new AbortController().signal, outbox }));
}

for (const name of Object.keys(reads) as (keyof typeof reads)[]) {
  test(`a client that does not read its responses to ${name} holds up only itself`, () =>
    withStore({ queryBytes }, async (world) => {
      const read = await prepare(world, name);
      const reset = () => assert.fail("no call has stalled for long");
      const connection = {};
      const sizes: number[] = [];
      let isReading = false;
      const all = Array.from({ length: 12 }, async () => {
        let bytes = 0;
        bytes = await read({ connection, unsentBytes: () => (isReading ? 0 : bytes), reset });
        sizes.push(bytes);
      });
      await world.world.env.clock.sleep(2_000);
      assert.ok(sizes.length <= 3, `${sizes.length} responses are in memory`);
      const whole = await read({ unsentBytes: () => 0, reset });
      assert.ok(whole > 300_000);
      isReading = true;
      await Promise.all(all);
      assert.deepEqual(sizes, Array(12).fill(whole));
    }));
}

test("a scan that is larger than the share for running reads is served", () =>
  withStore({ queryBytes: 400_000 }, async (world) => {
    const read = await prepare(world, "RawScan");
    const sizes = await Promise.all([read(undefined), read(undefined), read(undefined)]);
    assert.ok(Math.min(...sizes) > 300_000);
  }));

test("a read that can never fit in the store's memory fails, and returns no rows", async () => {
  const tooLarge = /too large: .* 200000 bytes/;
  for (const name of [
    "RawScan",
    "RawBatchScan",
    "RawBatchGet",
    "KvScan",
    "KvBatchGet",
    "KvPessimisticLock",
  ] as const) {
    await withStore({ queryBytes: 200_000 }, async (world) => {
      await prepare(world, name);
      const context = contextOf(world.regions()[0] ?? assert.fail(), "v1");
      const response = await call(world.store, name, { context, ...reads[name] });
      assert.match(inspect(response), tooLarge);
      assert.ok(responseBytes(response) < 1_000);
    });
  }
});
