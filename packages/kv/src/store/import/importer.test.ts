import assert from "node:assert/strict";
import { test } from "node:test";
import { composeTimestamp, type Region } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Draft, Message } from "../../proto/codec.ts";
import {
  DuplicateDetectRequest,
  MultiIngestRequest,
  type Pair,
  PairOp,
  WriteRequest,
  WriteResponse,
} from "../../proto/import-sstpb.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import { damage, fuzz } from "../testing/fuzz.ts";
import { call, contextOf, copied, type StoreWorld, withStore } from "../testing/store-world.ts";
import { writeBytesMaxDefault } from "../write-limits.ts";
import { StagedFiles } from "./staged-files.ts";

const { signal } = new AbortController();
const pair = (key: string, value = key) => ({ key: Buffer.from(key), value: Buffer.from(value) });
const regionOf = (world: StoreWorld) => world.regions()[0] ?? assert.fail("no region");
const context = (region: Region) => contextOf(region, "v1");

async function write(world: StoreWorld, commitTs: bigint, ...batches: Draft<Pair>[][]) {
  const { regionEpoch, regionId } = context(regionOf(world));
  async function* requests() {
    const uuid = Buffer.alloc(16, Number(commitTs));
    yield copied(WriteRequest, { meta: { uuid, regionEpoch, regionId } });
    for (const pairs of batches) yield copied(WriteRequest, { batch: { commitTs, pairs } });
  }
  for await (const response of world.store.importSst.Write?.(requests(), { signal }) ?? []) {
    return copied<WriteResponse>(WriteResponse, response).metas;
  }
  return assert.fail("no response");
}

async function ingest(
  world: StoreWorld,
  ssts: Draft<WriteResponse>["metas"],
  region = regionOf(world),
) {
  const request = copied(MultiIngestRequest, { context: context(region), ssts });
  return (await world.store.importSst.MultiIngest?.(request, { signal }))?.error ?? null;
}

async function scan(world: StoreWorld, version: bigint): Promise<readonly string[]> {
  const request = { context: context(regionOf(world)), version, limit: 10_000 };
  const { pairs } = await call(world.store, "KvScan", request);
  return pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);
}

/** Returns the duplicates of an import that began after `minCommitTs`. */
async function duplicates(
  world: StoreWorld,
  requestSource: string,
  minCommitTs = 11n,
): Promise<readonly string[]> {
  async function* requests() {
    const request = { context: { ...context(regionOf(world)), requestSource }, minCommitTs };
    yield copied(DuplicateDetectRequest, request);
  }
  const found: string[] = [];
  for await (const { keyError, pairs = [] } of world.store.importSst.DuplicateDetect?.(requests(), {
    signal,
  }) ?? []) {
    if (keyError) throw new Error(keyError.message);
    found.push(...pairs.map(({ commitTs, key, value }) => `${key}@${commitTs}=${value}`));
  }
  return found;
}

async function hasStagedRows(engine: Engine): Promise<boolean> {
  const bounds = { lower: Buffer.of(1, 0x69), upper: Buffer.of(1, 0x6a) };
  const rows = engine.iterate("raft", { ...bounds, reverse: false, snapshot: null });
  const found = await rows.next();
  rows.close();
  return found;
}

test("ingested rows are visible from their timestamp on, and survive a power loss", async () => {
  await withStore({}, async (before) => {
    const many = Array.from({ length: 1_500 }, (_, at) => pair(`k${1_000 + at}`));
    const long = "x".repeat(300);
    const ssts = await write(before, 10n, [pair("a", ""), pair("b", long)], many);
    assert.deepEqual(await scan(before, 20n), []);
    assert.equal(await ingest(before, ssts), null);
    assert.equal(await hasStagedRows(before.engine), false);
    const world = await before.restart((engine) => engine.crash(before.world.env.random));
    assert.deepEqual(await scan(world, 9n), []);
    const rows = await scan(world, 10n);
    assert.deepEqual([rows.length, ...rows.slice(0, 3)], [1_502, "a=", `b=${long}`, "k1000=k1000"]);
    await ingest(world, await write(world, 30n, [{ ...pair("a"), op: PairOp.delete }]));
    assert.equal((await scan(world, 30n))[0], `b=${long}`);
  });
});

test("a transaction that started before an ingested version conflicts with it", async () => {
  await withStore({}, async (world) => {
    await ingest(world, await write(world, 10n, [pair("a")]));
    const { errors } = await call(world.store, "KvPrewrite", {
      context: context(regionOf(world)),
      mutations: [pair("a")],
      primaryLock: Buffer.from("a"),
      startVersion: 5n,
    });
    assert.equal(errors[0]?.conflict?.conflictCommitTs, 10n);
  });
});

test("a key is a duplicate if an import wrote it twice, or over an existing value", async () => {
  await withStore({}, async (world) => {
    const long = "x".repeat(300);
    const many = Array.from({ length: 200 }, (_, at) => pair(`k${100 + at}`));
    const imports = [
      [pair("deleted"), pair("old"), pair("over", "0")],
      [{ ...pair("deleted"), op: PairOp.delete }, pair("old"), pair("over", "1")],
      [pair("deleted"), ...many, pair("once"), pair("twice", long)],
      [...many, pair("over", "2"), pair("twice", "2")],
    ];
    for (const [at, pairs] of imports.entries()) {
      await ingest(world, await write(world, BigInt(10 + at), pairs));
    }
    const conflicts = ["over@13=2", "over@11=1", "twice@13=2", `twice@12=${long}`];
    assert.deepEqual(await duplicates(world, "lightning"), [
      ...many.flatMap(({ key }) => [`${key}@13=${key}`, `${key}@12=${key}`]),
      ...conflicts,
    ]);
    assert.deepEqual(await duplicates(world, "internal_lightning_ddl"), conflicts);
  });
});

/** Commits a transaction that puts the key, or deletes it. */
async function commit(world: StoreWorld, commitVersion: bigint, key: string, value: string | null) {
  const keys = [Buffer.from(key)];
  const mutations = [{ ...pair(key, value ?? ""), op: value === null ? Op.del : Op.put }];
  const transaction = { context: context(regionOf(world)), startVersion: commitVersion - 1n };
  await call(world.store, "KvPrewrite", { ...transaction, mutations, primaryLock: keys[0] });
  const { error } = await call(world.store, "KvCommit", { ...transaction, keys, commitVersion });
  assert.equal(error, null);
}

async function collect(world: StoreWorld, safePoint: bigint): Promise<void> {
  const { error } = await call(world.store, "KvGC", {
    context: context(regionOf(world)),
    safePoint,
  });
  assert.equal(error, null);
}

async function versions(world: StoreWorld, key: string): Promise<readonly bigint[]> {
  const request = { context: context(regionOf(world)), key: Buffer.from(key) };
  const { info } = await call(world.store, "MvccGetByKey", request);
  return info?.writes.map(({ commitTs }) => commitTs) ?? [];
}

test("no row is stored beneath a delete record, which another replica may have or lack", async () => {
  await withStore({ timestamp: () => 100n }, async (world) => {
    await commit(world, 20n, "collected", null);
    await commit(world, 70n, "deleted", null);
    await commit(world, 70n, "revived", null);
    await commit(world, 80n, "revived", "new");
    await collect(world, 50n);
    assert.equal(await ingest(world, await write(world, 10n, [pair("collected")])), null);
    assert.deepEqual(await versions(world, "collected"), [100n]);
    for (const commitTs of [10n, 60n]) {
      const ssts = await write(world, commitTs, [pair("deleted"), pair("revived")]);
      assert.equal(await ingest(world, ssts), null);
    }
    assert.deepEqual(await versions(world, "deleted"), [70n]);
    assert.deepEqual(await versions(world, "revived"), [80n, 70n]);
  });
});

test("a row is not stored beneath a lock record that makes reads skip it", async () => {
  await withStore({ timestamp: () => 100n }, async (world) => {
    const key = Buffer.from("a");
    const transaction = { context: context(regionOf(world)), startVersion: 20n };
    const mutations = [{ op: Op.lock, key }];
    await call(world.store, "KvPrewrite", { ...transaction, mutations, primaryLock: key });
    await call(world.store, "KvCommit", { ...transaction, keys: [key], commitVersion: 21n });
    await ingest(world, await write(world, 10n, [pair("a")]));
    assert.deepEqual(await versions(world, "a"), [100n, 21n]);
  });
});

test("an index build that is older than the safe point succeeds, and finds its duplicates", async () => {
  let now = 100n;
  await withStore({ timestamp: () => now }, async (world) => {
    const long = "x".repeat(300);
    await ingest(world, await write(world, 12n, [pair("early", "1"), pair("repeated")]));
    await commit(world, 70n, "updated", "new");
    await collect(world, 50n);
    const first = [pair("late", long), pair("repeated"), pair("updated")];
    assert.equal(await ingest(world, await write(world, 12n, first)), null);
    now = 110n;
    await ingest(world, await write(world, 13n, [pair("early", "2"), pair("late", "2")]));
    await collect(world, 60n);
    const rows = ["early=2", `late=${long}`, "repeated=repeated", "updated=new"];
    assert.deepEqual(await scan(world, now), rows);
    const found = ["early@110=2", "early@12=1", `late@100=${long}`, "late@99=2"];
    assert.deepEqual(await duplicates(world, "lightning"), found);

    await collect(world, now);
    const overtaken = await ingest(world, await write(world, 14n, [pair("z")]));
    assert.match(overtaken?.message ?? "", /safe point has passed/);
  });
});

test("a store with raw keys, another API version or an unfinished restore stages nothing", async () => {
  const refusals = [
    [{}, /keeps raw data/],
    [{ apiVersion: "v2" }, /API version/],
    [{ restoring: "b1" }, /--backup b1/],
  ] as const;
  for (const [options, message] of refusals) {
    await withStore(options, async (world) => {
      await call(world.store, "RawPut", { context: context(regionOf(world)), ...pair("raw") });
      await assert.rejects(write(world, 10n, [pair("a")]), message);
      assert.equal(await hasStagedRows(world.engine), false);
    });
  }
});

test("a file is refused after a split, outside its region, and after a restart", async () => {
  await withStore({}, async (world) => {
    const whole = regionOf(world);
    const [old, stale] = [
      await write(world, 10n, [pair("x")]),
      await write(world, 11n, [pair("x")]),
    ];
    await call(world.store, "SplitRegion", {
      context: context(whole),
      splitKeys: [Buffer.from("m")],
    });
    assert.ok((await ingest(world, old, whole))?.epochNotMatch);
    assert.ok((await ingest(world, stale))?.epochNotMatch);
    assert.ok(
      (await ingest(world, await write(world, 12n, [pair("a"), pair("x")])))?.keyNotInRegion,
    );
    assert.equal(await hasStagedRows(world.engine), false);
    const lost = await write(world, 13n, [pair("x")]);
    const restarted = await world.restart((engine) => engine);
    assert.match((await ingest(restarted, lost))?.message ?? "", /write it again/);
    assert.deepEqual(await scan(restarted, 20n), []);
  });
});

test("malformed rows and a full disk fail the write", async () => {
  let isFull = false;
  await withStore({ isDiskFull: () => isFull }, async (world) => {
    await assert.rejects(write(world, 10n, [pair("b")], [pair("a")]), /ascending/);
    await assert.rejects(write(world, 0n, [pair("a")]), /commit_ts/);
    await assert.rejects(write(world, 10n, [pair("k".repeat(9_000))]), /KeyTooLarge/);
    await assert.rejects(write(world, 10n, [{ ...pair("a"), op: 7 }]), /unknown operation/);
    isFull = true;
    await assert.rejects(write(world, 10n, [pair("a")]), /disk is full/);
  });
});

test("a row that is as large as a write may be is imported", () =>
  withStore({}, async (world) => {
    const large = { ...pair("b"), value: Buffer.alloc(writeBytesMaxDefault - 1) };
    const before = { ...pair("a"), value: Buffer.alloc(100_000) };
    assert.equal(await ingest(world, await write(world, 10n, [before, large, pair("c")])), null);
    // Lightning fails an import whose final compaction is not implemented.
    assert.deepEqual(await world.store.importSst.Compact?.({}, { signal }), {});
    assert.equal((await scan(world, 20n)).length, 3);
    const larger = { ...large, key: Buffer.from("bb") };
    await assert.rejects(write(world, 11n, [larger]), /a row has 8388609 bytes/);
  }));

test("staged files are bounded, expire, and are cleared after a restart", async () => {
  await withStore({}, async ({ engine, world: { env } }) => {
    const limits = { filesMax: 1, bytesMax: 10, idleMsMax: 1_000 };
    const files = new StagedFiles(env.clock, engine, limits);
    const id = await files.create();
    await files.append(id, Buffer.alloc(10));
    await assert.rejects(files.append(id, Buffer.alloc(1)), /exceed 10 bytes/);
    await assert.rejects(files.create(), /already waiting/);
    await env.clock.sleep(1_001);
    await files.append(await files.create(), Buffer.alloc(10));
    await assert.rejects(files.read(id).next(), /expired/);
    await new StagedFiles(env.clock, engine, limits).expire();
    assert.equal(await hasStagedRows(engine), false);
  });
});

test("a damaged import is served or refused, and leaves the store readable", () =>
  fuzz(30, (random) =>
    withStore({ timestamp: () => 100n }, async (world) => {
      const { DuplicateDetect, MultiIngest, Write } = world.store.importSst;
      assert.ok(DuplicateDetect && MultiIngest && Write);
      async function* sent<Value>(type: Message<Value>, ...drafts: Draft<Value>[]) {
        for (const draft of drafts) {
          const bytes = type.encode(draft);
          const decoded = type.decode(random.int(3) === 0 ? damage(random, type, bytes) : bytes);
          if (decoded.ok) yield decoded.value;
        }
      }
      const own = context(regionOf(world));
      const meta = { uuid: Buffer.alloc(16), regionEpoch: own.regionEpoch, regionId: own.regionId };
      for (let commitTs = 10n; commitTs < 16n; commitTs += 1n) {
        const batch = { commitTs, pairs: [pair("a"), pair("b", "x".repeat(300))] };
        try {
          for await (const reply of Write(sent(WriteRequest, { meta }, { batch }), { signal })) {
            WriteResponse.encode(reply);
          }
        } catch (error) {
          if (!(error instanceof CallRefused)) throw error;
        }
        for await (const request of sent(MultiIngestRequest, { context: own, ssts: [meta] })) {
          await MultiIngest(request, { signal });
        }
        const search = sent(DuplicateDetectRequest, { context: own, startKey: Buffer.from("a") });
        for await (const page of DuplicateDetect(search, { signal })) {
          assert.doesNotMatch(page.regionError?.message ?? "", /malformed/);
        }
      }
      const request = { context: own, version: 100n, limit: 100 };
      const { error, regionError } = await call(world.store, "KvScan", request);
      assert.deepEqual([error, regionError], [null, null]);
    }),
  ));

for (const [who, source, minCommitTs] of [
  ["an index build", "internal_lightning_ddl", 11n],
  ["Lightning", "", 0n],
] as const) {
  test(`after any pause, ${who} finds its duplicates, or fails if GC has removed some`, async () => {
    const day = composeTimestamp(86_400_000, 0);
    await withStore({ timestamp: () => 30n * day }, async (before) => {
      await commit(before, 5n, "over", "garbage");
      await commit(before, 8n, "over", "0");
      await ingest(before, await write(before, 12n, [pair("over", "1"), pair("twice", "1")]));
      await ingest(before, await write(before, 13n, [pair("once", "1"), pair("twice", "2")]));
      await ingest(before, await write(before, 14n, [pair("twice", "2")]));
      await collect(before, day);
      const world = await before.restart((engine) => engine);
      const stop = new AbortController();
      const running = world.store.run(stop.signal);
      const check = async (safePoint: bigint) => {
        world.moveSafePoint(safePoint);
        await world.world.env.clock.sleep(30_000);
        return await duplicates(world, source, minCommitTs);
      };
      const found = ["over@12=1", "over@8=0", "twice@14=2", "twice@13=2", "twice@12=1"];
      assert.deepEqual(await check(7n * day + 11n), found);
      assert.deepEqual(await check(8n * day), found.toSpliced(3, 1));

      for (let n = 0n; n < 6n; n++)
        await ingest(world, await write(world, 9n * day + n, [pair("often", `${n}`)]));
      assert.equal((await check(15n * day)).length, 10);
      await assert.rejects(check(17n * day), /cannot check for duplicates/);
      assert.equal((await versions(world, "often")).length, 4);
      await commit(world, 18n * day, "often", "new");
      assert.deepEqual(await check(19n * day), found.toSpliced(3, 1));
      stop.abort();
      await running;
    });
  });
}
