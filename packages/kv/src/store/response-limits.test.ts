// Scans with a limit that means "all": they return what they find, or fail if it is too much.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createWriteBatch } from "../engine/write-batch.ts";
import { type KvPair, Op } from "../proto/kvrpcpb.ts";
import { call, contextOf, type StoreWorld, withStore } from "./testing/store-world.ts";

const all = 2 ** 32 - 1;
/** Four pairs of a letter and a digit take this much in a response. */
const responseLimits = { bytesMax: 32 };
const tooLarge = /^the response is too large: the limit is 32 bytes/;

function contextIn({ regions }: StoreWorld) {
  const [region] = regions();
  assert.ok(region);
  return contextOf(region, "v1");
}

/** Each letter becomes a key. */
function pairsOf(letters: string, value = "1") {
  return [...letters].map((key) => ({ key: Buffer.from(key), value: Buffer.from(value) }));
}

function lettersOf(rows: readonly Pick<KvPair, "key">[]): string {
  return rows.map(({ key }) => Buffer.from(key).toString()).join("");
}

async function prewrite(world: StoreWorld, letters: string, value?: string) {
  const mutations = pairsOf(letters, value).map((pair) => ({ op: Op.put, ...pair }));
  const keys = mutations.map(({ key }) => key);
  const request = { context: contextIn(world), startVersion: 10n };
  await call(world.store, "KvPrewrite", { ...request, mutations, primaryLock: keys[0] });
  return () => call(world.store, "KvCommit", { ...request, keys, commitVersion: 11n });
}

test("transactional scans and lock scans accept the largest limit", () =>
  withStore({}, async (world) => {
    const context = contextIn(world);
    const commit = await prewrite(world, "abc");
    const { locks } = await call(world.store, "KvScanLock", {
      context,
      maxVersion: 20n,
      limit: all,
    });
    assert.equal(lettersOf(locks), "abc");
    await commit();
    for (const reverse of [false, true]) {
      const request = { context, version: 20n, limit: all, reverse };
      const { error, pairs } = await call(world.store, "KvScan", request);
      assert.deepEqual([error, lettersOf(pairs)], [null, reverse ? "cba" : "abc"]);
    }
  }));

test("only its size limits a response, not the number of its keys", async () => {
  const count = 2 ** 18 + 1;
  const keys = Array.from({ length: count }, (_, at) => Buffer.from(`${1e6 + at}`));
  await withStore({}, async (world) => {
    const context = contextIn(world);
    const batch = createWriteBatch();
    // The store learns of its kind of keys from a request.
    await call(world.store, "RawPut", { context, key: keys[0], value: Buffer.from("1") });
    for (const key of keys) batch.put("default", Buffer.from(`z${key}`), Buffer.from("1"));
    await world.engine.write(batch, { sync: false });
    const { kvs } = await call(world.store, "RawScan", { context, limit: all, keyOnly: true });
    assert.deepEqual([kvs.length, kvs.at(-1)?.key], [count, keys.at(-1)]);
  });
});

test("a lock scan returns each lock once from several batches, up to the size of a response", () =>
  withStore({ responseLimits: { bytesMax: 100_000 } }, async (world) => {
    const context = contextIn(world);
    const lock = async (keys: readonly string[]) => {
      const mutations = keys.map((key) => ({ op: Op.lock, key: Buffer.from(key) }));
      const request = { context, startVersion: 10n, primaryLock: mutations[0]?.key, mutations };
      assert.deepEqual((await call(world.store, "KvPrewrite", request)).errors, []);
    };
    const scan = (limit: number) =>
      call(world.store, "KvScanLock", { context, maxVersion: 20n, limit });
    const keys = Array.from({ length: 2500 }, (_, at) => `${1000 + at}`);
    await lock(keys);
    for (const limit of [0, all, 1024, 1025, 2048]) {
      const { locks } = await scan(limit);
      assert.equal(lettersOf(locks), keys.slice(0, limit || all).join(""), `limit ${limit}`);
    }
    await lock([..."abcdefghij"].map((letter) => letter.repeat(4000)));
    assert.match((await scan(0)).error?.abort ?? "", /too large: the limit is 100000 bytes/);
  }));

test("a transactional scan that finds too much fails instead of returning a short page", () =>
  withStore({ responseLimits }, async (world) => {
    await (await prewrite(world, "abcdef"))();
    const scan = (more: object) =>
      call(world.store, "KvScan", { context: contextIn(world), version: 20n, limit: all, ...more });
    assert.equal(lettersOf((await scan({ limit: 4 })).pairs), "abcd");
    assert.equal(lettersOf((await scan({ startKey: Buffer.from("c") })).pairs), "cdef");
    for (const more of [{}, { limit: 5 }, { reverse: true }]) {
      const { error, pairs } = await scan(more);
      assert.match(error?.abort ?? "", tooLarge);
      assert.deepEqual(
        pairs.map((pair) => pair.error),
        [error],
      );
    }
  }));

test("a transactional scan that finds too many bytes fails, unless it wants only the keys", () =>
  withStore({ responseLimits }, async (world) => {
    await (await prewrite(world, "abc", "x".repeat(40)))();
    const request = { context: contextIn(world), version: 20n, limit: all };
    assert.match((await call(world.store, "KvScan", request)).error?.abort ?? "", tooLarge);
    const { pairs } = await call(world.store, "KvScan", { ...request, keyOnly: true });
    assert.equal(lettersOf(pairs), "abc");
  }));

test("a raw scan that finds too much fails with a region error, which no client ignores", () =>
  withStore({ responseLimits }, async (world) => {
    const context = contextIn(world);
    const pairs = [...pairsOf("abcd"), ...pairsOf("xyz", "x".repeat(40))];
    await call(world.store, "RawBatchPut", { context, pairs });
    const scan = (more: object) => call(world.store, "RawScan", { context, limit: all, ...more });
    const x = Buffer.from("x");
    assert.equal(lettersOf((await scan({ endKey: x })).kvs), "abcd");
    assert.equal(lettersOf((await scan({ startKey: x, reverse: true })).kvs), "dcba");
    assert.equal(lettersOf((await scan({ startKey: x, keyOnly: true })).kvs), "xyz");
    for (const more of [{ keyOnly: true }, { startKey: x }, { reverse: true }]) {
      const { kvs, regionError } = await scan(more);
      assert.match(regionError?.message ?? "", tooLarge);
      assert.ok(regionError?.raftEntryTooLarge);
      assert.deepEqual(kvs, []);
    }
  }));

test("a raw batch scan applies its limit to each range, and the store's limit to their sum", () =>
  withStore({ responseLimits }, async (world) => {
    const context = contextIn(world);
    await call(world.store, "RawBatchPut", { context, pairs: pairsOf("abcdefg") });
    const scan = (bounds: readonly string[], eachLimit: number, reverse = false) => {
      const ranges = bounds.map(([start = "", end = ""]) => {
        return { startKey: Buffer.from(start), endKey: Buffer.from(end) };
      });
      return call(world.store, "RawBatchScan", { context, ranges, eachLimit, reverse });
    };
    assert.equal(lettersOf((await scan(["ad", "ez"], 2)).kvs), "abef");
    assert.equal(lettersOf((await scan(["e", "f"], all)).kvs), "efg");
    assert.equal(lettersOf((await scan(["ze", "da"], 2, true)).kvs), "gfcb");
    assert.match((await scan(["ad", "ez"], all)).regionError?.message ?? "", tooLarge);
  }));
