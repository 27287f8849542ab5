// What clients get for fields that the store does not support, and for those that few clients send.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Op, PrewriteRequest, RawPutRequest } from "../proto/kvrpcpb.ts";
import { BatchCommandsResponse, ReceivedFrame } from "../proto/tikvpb.ts";
import { refusedCall } from "./refused-fields.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "./testing/store-world.ts";

const bytes = (text: string) => Buffer.from(text);
const hex = (digits: string) => Buffer.from(digits.replaceAll(" ", ""), "hex");
const firstContext = (world: StoreWorld) => contextOf(world.regions()[0] ?? assert.fail(), "v1");

/** Encodes a short length-delimited field. */
function field(number: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  assert.ok(number < 16 && body.length < 128);
  return Buffer.concat([Buffer.of((number << 3) | 2, body.length), body]);
}

test("in a frame, only the requests with unsupported fields fail, and they write nothing", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    const put = (key: string) =>
      RawPutRequest.encode({ context, key: bytes(key), value: bytes("v") });
    const [unknown, txnFileChunks] = [hex("f803 01"), hex("a006 07")];
    const frame = Buffer.concat([
      field(1, field(15, put("a"), unknown)),
      field(1, field(15, put("b"))),
      field(1, field(3, PrewriteRequest.encode({ context }), txnFileChunks)),
      field(1, field(14, unknown)),
      field(1, field(5)),
      field(2, hex("00 01 02 03 04")),
    ]);
    async function* frames() {
      yield new ReceivedFrame(frame);
    }
    const all: BatchCommandsResponse["responses"][number][] = [];
    const { signal } = new AbortController();
    for await (const draft of world.store.tikv.BatchCommands?.(frames(), { signal }) ?? []) {
      const { requestIds, responses } = copied<BatchCommandsResponse>(BatchCommandsResponse, draft);
      for (const [at, id] of requestIds.entries()) all[Number(id)] = responses[at] ?? null;
    }
    const errors = all.map((response) => {
      if (response?.type === "rawPut") return response.value.error;
      if (response?.type === "prewrite") return response.value.errors[0]?.abort;
      return response?.type === "rawBatchGet" ? response.value.regionError?.message : null;
    });
    assert.deepEqual(errors, [
      "Sampan does not support the unknown field 63 of kvrpcpb.RawPutRequest",
      "",
      "Sampan does not support the field txn_file_chunks of kvrpcpb.PrewriteRequest",
      "Sampan does not support the unknown field 63 of kvrpcpb.RawBatchGetRequest",
      null,
    ]);
    const { kvs } = await call(world.store, "RawScan", { context, limit: 9 });
    assert.deepEqual(
      kvs.map(({ key }) => `${key}`),
      ["b"],
    );
  });
});

test("a unary call has the refusal in its response, if that has a place for an error", () => {
  assert.deepEqual(refusedCall("KvGet", "why"), { error: { abort: "why" } });
  assert.deepEqual(refusedCall("RawCompareAndSwap", "why"), { error: "why" });
  assert.deepEqual(refusedCall("Coprocessor", "why"), { otherError: "why" });
  const regionError = { message: "why", raftEntryTooLarge: { regionId: 0n } };
  for (const method of ["RawBatchGet", "RawScan", "RawBatchScan"] as const)
    assert.deepEqual(refusedCall(method, "why"), { regionError });
  assert.equal(refusedCall("SplitRegion", "why"), null);
});

test("a request for another cluster is rejected", async () => {
  await withStore({}, async (world) => {
    const put = (key: string, clusterId: bigint) => {
      const context = { ...firstContext(world), clusterId };
      return call(world.store, "RawPut", { context, key: bytes(key), value: bytes("v") });
    };
    const { regionError } = await put("a", 2n);
    assert.equal(
      regionError?.message,
      "the request is for cluster 2, but this store is in cluster 1",
    );
    assert.ok(regionError.storeNotMatch);
    await put("b", 1n);
    const { kvs } = await call(world.store, "RawScan", { context: firstContext(world), limit: 9 });
    assert.deepEqual(
      kvs.map(({ key }) => `${key}`),
      ["b"],
    );
  });
});

test("a region splits at the single key of an older client", async () => {
  await withStore({}, async (world) => {
    const request = { context: firstContext(world), splitKey: bytes("m"), isRawKv: true };
    const { regions } = await call(world.store, "SplitRegion", request);
    assert.deepEqual(
      regions.map(({ startKey }) => `${startKey}`),
      ["", "m"],
    );
  });
});

test("a scan with a sample step returns every nth key, and its limit counts those", async () => {
  await withStore({}, async (world) => {
    const context = firstContext(world);
    const keys = Array.from({ length: 500 }, (_, at) => bytes(`${at}`.padStart(3, "0")));
    const mutations = keys.map((key) => ({ op: Op.put, key, value: bytes(`v${key}`) }));
    await call(world.store, "KvPrewrite", {
      context,
      mutations,
      primaryLock: keys[0],
      startVersion: 1n,
    });
    await call(world.store, "KvCommit", { context, keys, startVersion: 1n, commitVersion: 2n });
    const scan = async (more: object) => {
      const { pairs } = await call(world.store, "KvScan", {
        context,
        version: 3n,
        limit: 3,
        ...more,
      });
      return pairs.map(({ key, value }) => `${key}=${value}`).join(" ");
    };
    assert.equal(await scan({ sampleStep: 1 }), "000=v000 001=v001 002=v002");
    assert.equal(await scan({ sampleStep: 2 }), "000=v000 002=v002 004=v004");
    assert.equal(await scan({ sampleStep: 300, keyOnly: true }), "000= 300=");
    assert.equal(await scan({ sampleStep: 2 ** 32 - 1 }), "000=v000");
    const reverse = { reverse: true, startKey: bytes("9") };
    assert.equal(await scan({ sampleStep: 200, ...reverse }), "499=v499 299=v299 099=v099");
  });
});
