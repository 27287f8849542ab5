// Responses that clients depend on although they read and write nothing: rejections and health.

import assert from "node:assert/strict";
import { test } from "node:test";
import { restoreSource, writtenKeyBytesMax } from "../core/index.ts";
import type { Draft } from "../proto/codec.ts";
import { Op } from "../proto/kvrpcpb.ts";
import {
  BatchCommandsRequest,
  BatchCommandsResponse,
  type CommandRequest,
} from "../proto/tikvpb.ts";
import type { Store } from "./store.ts";
import { call, contextOf, copied, withStore } from "./testing/store-world.ts";

/** Sends one command in a BatchCommands stream, and returns the frame of its response. */
async function batched(
  store: Store,
  request: Draft<CommandRequest>,
): Promise<BatchCommandsResponse> {
  async function* frames(): AsyncGenerator<BatchCommandsRequest> {
    yield copied(BatchCommandsRequest, { requests: [request], requestIds: [1n] });
  }
  const { signal } = new AbortController();
  for await (const frame of store.tikv.BatchCommands?.(frames(), { signal }) ?? []) {
    return copied<BatchCommandsResponse>(BatchCommandsResponse, frame);
  }
  throw new Error("the stream ended without a response");
}

test("an unsupported request gets an error in its own kind of response", () =>
  withStore({}, async ({ store }) => {
    const value = await call(store, "RawCoprocessor", {});
    assert.match(value.error, /coprocessor/);
    const type = "rawCoprocessor";
    assert.deepEqual((await batched(store, { type, value: {} })).responses, [{ type, value }]);
  }));

test("health feedback has a rising sequence number, and is also attached to its frame", () =>
  withStore({}, async ({ store }) => {
    const { healthFeedback: first } = await call(store, "GetHealthFeedback", {});
    assert.ok(first && first.feedbackSeqNo > 0n);
    assert.deepEqual([first.storeId, first.slowScore], [BigInt(store.id), 1]);
    const frame = await batched(store, { type: "getHealthFeedback", value: {} });
    assert.deepEqual(frame.healthFeedback, { ...first, feedbackSeqNo: first.feedbackSeqNo + 1n });
  }));

test("a key above 8 KiB cannot be written, but can be locked and deleted", () =>
  withStore({ apiVersion: "v2" }, async ({ store, regions }) => {
    const [region] = regions();
    assert.ok(region);
    const context = contextOf(region, "v2");
    const value = Buffer.from("v");
    const errorsOf = async (bytes: number, startVersion: bigint) => {
      const raw = { context, key: Buffer.alloc(bytes, "r"), value };
      const key = Buffer.alloc(bytes, "x");
      const txn = (op: number) => {
        return { context, startVersion, primaryLock: key, mutations: [{ op, key, value }] };
      };
      const lock = { ...txn(Op.pessimisticLock), forUpdateTs: startVersion };
      const prewrite = (op: number) => ({ ...lock, ...txn(op), pessimisticActions: [1] });
      return [
        (await call(store, "RawPut", raw)).error,
        (await call(store, "RawBatchPut", { context, pairs: [raw] })).error,
        (await call(store, "RawCompareAndSwap", raw)).error,
        (await call(store, "KvPessimisticLock", lock)).errors[0]?.abort ?? "",
        (await call(store, "KvPrewrite", prewrite(Op.put))).errors[0]?.abort ?? "",
        (await call(store, "KvPrewrite", prewrite(Op.del))).errors[0]?.abort ?? "",
        (await call(store, "RawDelete", raw)).error,
      ];
    };
    assert.deepEqual(await errorsOf(writtenKeyBytesMax, 10n), Array(7).fill(""));
    const tooLong = "KeyTooLarge: the key has 8193 bytes; the limit is 8192";
    const errors = [tooLong, tooLong, tooLong, "", tooLong, "", ""];
    assert.deepEqual(await errorsOf(writtenKeyBytesMax + 1, 20n), errors);
  }));

test("MvccGetByStartTs finds a transaction by its lock or by its record", () =>
  withStore({}, async ({ store, regions }) => {
    const context = contextOf(regions()[0] ?? assert.fail(), "v1");
    for (const [name, startVersion] of [
      ["a", 10n],
      ["b", 20n],
    ] as const) {
      const key = Buffer.from(name);
      const request = { context, startVersion, primaryLock: key, mutations: [{ key }] };
      await call(store, "KvPrewrite", request);
    }
    const keys = [Buffer.from("b")];
    await call(store, "KvCommit", { context, keys, startVersion: 20n, commitVersion: 21n });
    const find = async (startTs: bigint) =>
      String((await call(store, "MvccGetByStartTs", { context, startTs })).key);
    assert.deepEqual([await find(10n), await find(20n), await find(21n)], ["a", "b", ""]);
  }));

test("with API V2, a stored key outside the keyspaces can be deleted, and the raw key stays", () =>
  withStore({ apiVersion: "v2" }, async ({ store, regions }) => {
    const context = contextOf(regions()[0] ?? assert.fail(), "v2");
    const key = Buffer.from("r\0\0\0key");
    await call(store, "RawPut", { context, key, value: Buffer.from("raw") });
    const prewrite = async (op: number, startVersion: bigint, requestSource = "") => {
      const mutations = [{ op, key, value: Buffer.from(op === Op.put ? "old" : "") }];
      const request = { context: { ...context, requestSource }, mutations, primaryLock: key };
      assert.deepEqual((await call(store, "KvPrewrite", { ...request, startVersion })).errors, []);
      return { context, keys: [key], startVersion };
    };
    const read = async () =>
      `${(await call(store, "KvGet", { context, key, version: 40n })).value}`;
    const stored = await prewrite(Op.put, 10n, restoreSource);
    await call(store, "KvCommit", { ...stored, commitVersion: 11n });
    await call(store, "KvBatchRollback", await prewrite(Op.del, 20n));
    assert.equal(await read(), "old");
    await call(store, "KvCommit", { ...(await prewrite(Op.del, 30n)), commitVersion: 31n });
    assert.equal(await read(), "");
    assert.equal(`${(await call(store, "RawGet", { context, key })).value}`, "raw");
  }));

test("with API V2, a transactional write is refused unless its keys are in a keyspace", () =>
  withStore({ apiVersion: "v2" }, async ({ store, regions }) => {
    const context = contextOf(regions()[0] ?? assert.fail(), "v2");
    const raw = { context, key: Buffer.from("r\0\0\0key"), value: Buffer.from("raw") };
    await call(store, "RawPut", raw);
    for (const method of ["KvFlush", "KvPrewrite", "KvPessimisticLock"] as const) {
      const errorOf = async (key: Buffer) => {
        const mutations = [{ key, op: method === "KvPessimisticLock" ? 5 : 0 }];
        const times = { startTs: 10n, startVersion: 10n, forUpdateTs: 10n, generation: 1n };
        const { errors } = await call(store, method, { context, mutations, ...times });
        return errors[0]?.abort ?? "";
      };
      assert.match(await errorOf(raw.key), /keyspace prefix/);
      assert.equal(await errorOf(Buffer.from(`x\0\0\0${method}`)), "");
    }
    assert.match((await call(store, "KvDeleteRange", { context })).error, /keyspace prefix/);
    assert.equal(String((await call(store, "RawGet", raw)).value), "raw");
  }));
