// Cached counts must equal a scan's, with concurrent writers and readers of any age.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Random } from "@sampan/env";
import type { CountOptions, Range, Snapshot, Store } from "../txn/txn.ts";
import { type Count, CountedRanges, markEvery, type Walk } from "./counted-ranges.ts";
import { withSimulatedStore } from "./testing/simulated-store.ts";

const keysMax = 4_000;
const key = (index: number) => Buffer.from(`k${String(index).padStart(5, "0")}`);

async function fill(store: Store): Promise<void> {
  await store.transact(async (transaction) => {
    for (let index = 0; index < keysMax; index += 2) transaction.put(key(index), Buffer.of(1));
  });
}

/** Only a few ranges, so that the cache is hit. */
const ranges: readonly Range[] = [
  { start: key(0), end: null },
  { start: key(0), end: key(keysMax / 2) },
  { start: key(1_000), end: key(3_500) },
];
const parts: readonly CountOptions["keyPart"][] = [undefined, { from: 0, bytes: Buffer.from("2") }];

async function checkCount(snapshot: Snapshot, random: Random): Promise<void> {
  const range = ranges[random.int(ranges.length)] as Range;
  const keyPart = parts[random.int(parts.length)];
  const skip = random.int(3) === 0 ? random.int(4) * markEvery : random.int(keysMax / 2);
  const limit = random.int(3) === 0 ? 1 : random.int(30);
  const valueStart = random.int(2) === 0 ? Buffer.of() : Buffer.of(1);
  const options = { skip, limit, valueStart, ...(keyPart === undefined ? {} : { keyPart }) };
  const { total, keys } = await snapshot.count(range, options);
  const all = (await snapshot.scan(range, { limit: 10_000 }))
    .filter(({ value }) => valueStart.length === 0 || value[0] === 1)
    .map((entry) => String(entry.key));
  const expected = all.filter((each) => keyPart === undefined || each.includes("2"));
  assert.equal(total, expected.length);
  assert.deepEqual(keys.map(String), expected.slice(skip, skip + limit));
}

for (const seed of [1, 2]) {
  test(`counts equal scans while writers run (seed ${seed})`, () =>
    withSimulatedStore(
      { engine: { delayMsMax: 4, readsPerWait: 1_000 }, seed },
      async ({ world, store }) => {
        const { clock, random } = world.env;
        await fill(store);
        let reading = 3;
        const write = async () => {
          while (reading > 0) {
            await store.transact(async (transaction) => {
              const at = key(random.int(keysMax));
              if (random.int(2) === 0) transaction.put(at, Buffer.of(random.int(2)));
              else transaction.delete(at);
            });
            await clock.sleep(random.int(60));
          }
        };
        const read = async () => {
          for (let round = 0; round < 4; round += 1) {
            const snapshot = await store.snapshot();
            for (let count = 0; count < 4; count += 1) {
              await checkCount(snapshot, random);
              await clock.sleep(random.int(20));
            }
            snapshot.release();
          }
          reading -= 1;
        };
        await Promise.all([write(), write(), ...Array.from({ length: reading }, read)]);
      },
    ));
}

test("a count is exact after GC has removed the versions that it saw", () =>
  withSimulatedStore({}, async ({ store }) => {
    const total = async () => {
      const snapshot = await store.snapshot();
      const counted = await snapshot.count(range, { skip: 0, limit: 0 });
      snapshot.release();
      return counted.total;
    };
    await fill(store);
    assert.equal(await total(), keysMax / 2);
    await store.transact(async (transaction) => transaction.delete(key(0)));
    assert.ok((await store.gc(store.newestTimestamp())).removed > 0);
    assert.equal(await total(), keysMax / 2 - 1);
  }));

const range: Range = { start: key(0), end: key(9 * keysMax) };

/** A store of numbered keys that retains every version, and counts the scans of the whole range. */
function countedWalks(first: number) {
  const counts = new CountedRanges(() => () => {});
  const versions = [Array.from({ length: keysMax }, (_, index) => first + 2 * index)];
  const numberOf = (bytes: Uint8Array | null) => Number.parseInt(String(bytes).slice(1), 10);
  const seen = { walks: 0, newest: 0 };
  const walk: Walk = async ({ start, end }, { skip, limit, markEvery: every }, readTs) => {
    const [from, to] = [numberOf(start), numberOf(end) + (end?.at(-1) === 0 ? 1 : 0)];
    const found = (versions[Number(readTs)] ?? []).filter((each) => each >= from && each < to);
    if (every > 0) seen.walks += 1;
    const marks = every > 0 ? found.filter((_, index) => index % every === 0).map(key) : [];
    return { total: found.length, keys: found.slice(skip, skip + limit).map(key), marks };
  };
  /** Checks a page, and returns the number of scans so far. */
  const count = async (ts = seen.newest, skip = 0, limit = 1) => {
    const asked: Count = { range, options: { skip, limit }, readTs: BigInt(ts) };
    const all = versions[ts] ?? [];
    const expected = { total: all.length, keys: all.slice(skip, skip + limit).map(key) };
    assert.deepEqual(await counts.count(asked, walk), expected);
    return seen.walks;
  };
  /** Adds the keys that are missing, and removes the others. */
  const commit = (...at: number[]) => {
    const next = new Set(versions.at(-1));
    for (const each of at) if (!next.delete(each) && each < 9 * keysMax) next.add(each);
    seen.newest = versions.push([...Int32Array.from(next).sort()]) - 1;
    const names = [...new Set(at)].map((index) => String(key(index))).sort();
    counts.note({ commitTs: BigInt(seen.newest), names });
    return seen.newest;
  };
  return { count, commit };
}

test("a list is counted once for all its pages, its writes and readers of any age", () =>
  withSimulatedStore({}, async ({ world }) => {
    const { random } = world.env;
    const { count, commit } = countedWalks(100);
    assert.equal(await count(), 1);
    for (let round = 0; round < 60; round += 1) {
      const onMark = 100 + 2 * markEvery * random.int(4);
      const ts = commit(random.int(110), onMark, random.int(3 * keysMax));
      for (const at of [ts, Math.max(0, ts - random.int(20))]) {
        await count(at);
        await count(at, markEvery * random.int(4));
        assert.equal(await count(at, random.int(keysMax + 50), 1 + random.int(30)), 1);
      }
    }
  }));

test("concurrent requests share one count", async () => {
  const { count, commit } = countedWalks(0);
  await Promise.all(Array.from({ length: 16 }, (_, index) => count(commit(index))));
  assert.equal(await count(), 1);
});

test("a large count outlives the retained commits", async () => {
  const { count, commit } = countedWalks(0);
  assert.equal(await count(), 1);
  const elsewhere = Array.from({ length: 5_000 }, (_, index) => 9 * keysMax + index);
  for (let round = 0; round < 10; round += 1) commit(2 * round + 1, ...elsewhere);
  assert.equal(await count(2), 1);
  assert.equal(await count(), 1);
  // What an older reader would need is gone.
  assert.equal(await count(1), 2);
});

test("a list is counted again after many changes, or for a page far from any mark", async () => {
  const { count, commit } = countedWalks(keysMax);
  const add = (from: number, length: number) =>
    commit(...Array.from({ length }, (_, at) => from + at));
  assert.equal(await count(), 1);
  add(0, 500);
  assert.equal(await count(), 2);
  for (let from = 500; from < 2_700; from += 110) {
    add(9 * keysMax - from, 110);
    assert.equal(await count(), 2);
  }
  assert.equal(await count(undefined, 6_690), 3);
});
