// Region lookups across splits and power losses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { noStats } from "../core/index.ts";
import { OperatorStatus } from "../proto/pdpb/region.ts";
import { PD } from "../proto/pdpb.ts";
import { page } from "./testing/page.ts";
import { type PdWorld, region, withPd } from "./testing/pd-world.ts";

const {
  BatchScanRegions,
  GetOperator,
  GetPrevRegion,
  GetRegion,
  GetRegionByID,
  QueryRegion,
  ScanRegions,
  ScatterRegion,
  SplitAndScatterRegions,
  SplitRegions,
} = PD.methods;

const whole = region(1, "", null, 1);
/** The first region after a split at f and p. The last part keeps the ID. */
const parts = [region(2, "", "f", 3), region(3, "f", "p", 3), region(1, "p", null, 3)];

async function idAt(world: PdWorld, key: string): Promise<number> {
  const { region } = await world.ask(GetRegion, { regionKey: Buffer.from(key) });
  return Number(region?.id);
}

const idsAt = (world: PdWorld): Promise<number[]> =>
  Promise.all(["", "e", "f", "o", "p", "z"].map((key) => idAt(world, key)));

test("without a first region the cluster is not bootstrapped", async () => {
  await withPd(async (world) => {
    const answer = await world.ask(GetRegion, { regionKey: Buffer.from("a") });
    assert.equal(answer.header?.error?.type, 2);
    await world.pd.report([whole], 1);
    await world.pd.report([whole], 1);
    const after = await world.ask(GetRegion, { regionKey: Buffer.from("a") });
    assert.equal(after.header?.error, null);
    assert.deepEqual([after.region?.id, after.region?.endKey.length], [1n, 0]);
    assert.deepEqual([after.leader?.id, after.leader?.storeId], [1001n, 1n]);
  });
});

test("parts of a split are found in whatever order they are reported", async () => {
  for (const order of [
    [0, 1, 2],
    [2, 1, 0],
    [1, 0, 2],
    [2, 0, 1],
  ]) {
    await withPd(async (world) => {
      await world.pd.report([whole], 1);
      for (const index of order) {
        assert.deepEqual(await idsAt(world), [1, 1, 1, 1, 1, 1], "the old one until all are there");
        await world.pd.report(parts.slice(index, index + 1), 1);
      }
      assert.deepEqual(await idsAt(world), [2, 2, 3, 3, 1, 1]);
      await world.pd.report([whole], 1);
      await world.losePower();
      assert.deepEqual(await idsAt(world), [2, 2, 3, 3, 1, 1], "what is older changes nothing");
    });
  }
});

test("a power loss between the parts of a split leaves the old region", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    await world.pd.report(parts.slice(0, 2), 1);
    await world.losePower();
    assert.deepEqual(await idsAt(world), [1, 1, 1, 1, 1, 1]);
    await world.pd.report(parts, 1);
    assert.deepEqual(await idsAt(world), [2, 2, 3, 3, 1, 1]);
  });
});

test("a merged region is gone, also after a restart", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    await world.pd.report(parts, 1);
    await world.pd.report([region(3, "", "p", 4)], 1);
    await world.losePower();
    assert.deepEqual(await idsAt(world), [3, 3, 3, 3, 1, 1]);
    assert.equal((await world.ask(GetRegionByID, { regionId: 2n })).region, null);
  });
});

test("regions are found by id, before a key, and many at once", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    await world.pd.report(parts, 1);
    const key = (text: string): Buffer => Buffer.from(text);
    assert.equal((await world.ask(GetRegionByID, { regionId: 3n })).region?.id, 3n);
    assert.equal((await world.ask(GetPrevRegion, { regionKey: key("p") })).region?.id, 3n);
    assert.equal((await world.ask(GetPrevRegion, { regionKey: key("") })).region, null);
    // These keys are inside a region, as a boundary is after a merge.
    assert.equal((await world.ask(GetPrevRegion, { regionKey: key("a") })).region?.id, 2n);
    assert.equal((await world.ask(GetPrevRegion, { regionKey: key("h") })).region?.id, 2n);

    const found = await world.ask(QueryRegion, {
      keys: [key("z"), key("a"), key("b")],
      prevKeys: [key(""), key("p"), key("z")],
      ids: [3n, 99n],
    });
    assert.deepEqual(found.keyIdMap, [1n, 2n, 2n]);
    assert.deepEqual(found.prevKeyIdMap, [0n, 3n, 3n]);
    assert.deepEqual(found.regionsById.map((entry) => entry.key).sort(), [1n, 2n, 3n]);
    assert.ok(found.regionsById.every(({ key, value }) => value?.region?.id === key));
  });
});

test("scans end at their end, at their limit, and at the last region", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    await world.pd.report(parts, 1);
    const scan = async (start: string, end: string, limit: number): Promise<bigint[]> => {
      const range = { startKey: Buffer.from(start), endKey: Buffer.from(end) };
      const answer = await world.ask(ScanRegions, { ...range, limit });
      const ids = answer.regions.map(({ region }) => region?.id ?? 0n);
      assert.deepEqual(
        answer.regionMetas.map(({ id }) => id),
        ids,
      );
      assert.equal(answer.leaders.length, ids.length);
      const batch = await world.ask(BatchScanRegions, { ranges: [range, range], limit });
      assert.deepEqual(
        batch.regions.map(({ region }) => region?.id),
        ids,
        "each comes once",
      );
      return ids;
    };
    assert.deepEqual(await scan("", "", 0), [2n, 3n, 1n]);
    assert.deepEqual(await scan("", "", 2), [2n, 3n]);
    assert.deepEqual(await scan("e", "p", 0), [2n, 3n]);
    assert.deepEqual(await scan("g", "q", 10), [3n, 1n]);
  });
});

test("a scatter starts for the regions that exist", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    const scattered = await world.ask(ScatterRegion, { regionsId: [1n, 9n] });
    assert.deepEqual([scattered.finishedPercentage, scattered.failedRegionsId], [50n, [9n]]);
    assert.equal((await world.ask(GetOperator, { regionId: 1n })).status, OperatorStatus.running);
  });
});

test("a scatter of one region is an error until the region has been reported", async () => {
  await withPd(async (world) => {
    const errors = async () => [
      (await world.ask(ScatterRegion, { regionsId: [3n] })).header?.error?.message,
      (await world.ask(ScatterRegion, { regionId: 3n })).header?.error?.message,
    ];
    await world.pd.report([whole], 1);
    assert.deepEqual(await errors(), ["region 3 not found", "region 3 not found"]);
    await world.pd.report(parts, 1);
    assert.deepEqual(await errors(), [undefined, undefined]);
    assert.equal((await world.ask(GetOperator, { regionId: 3n })).status, OperatorStatus.running);
  });
});

test("stores split regions at the requested keys, and a rejection is reported", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    const asked: string[][] = [];
    world.pd.attach(1, {
      applyOperator: null,
      split: async (region, keys) => {
        asked.push([`${region.id}`, ...keys.map((key) => Buffer.from(key).toString())]);
        if (asked.length === 1) await world.pd.report(parts, 1);
      },
    });
    const splitKeys = ["f", "p"].map((key) => Buffer.from(key));
    const first = await world.ask(SplitRegions, { splitKeys });
    assert.deepEqual([first.finishedPercentage, first.regionsId], [100n, [3n, 1n]]);
    const again = await world.ask(SplitAndScatterRegions, {
      splitKeys: [...splitKeys, Buffer.from("z")],
    });
    assert.deepEqual([again.splitFinishedPercentage, again.regionsId], [66n, [3n, 1n]]);
    assert.deepEqual(asked, [
      ["1", "f", "p"],
      ["1", "z"],
    ]);
  });
});

test("a split waits for a new region's election, even if that is repeated", async () => {
  await withPd(async (world) => {
    await world.pd.report([whole], 1);
    const splitting = world.ask(SplitRegions, { splitKeys: [Buffer.from("f")] });
    await world.simulated.env.clock.sleep(4_500);
    world.pd.attach(1, { applyOperator: null, split: () => world.pd.report(parts, 1) });
    assert.equal((await splitting).finishedPercentage, 100n);
  });
});

test("a region keeps its size until a new leader has measured it, but not through a split", () =>
  withPd(async ({ pd }) => {
    const sizeAfter = async (regions: typeof parts, term: number, mebibytes: number) => {
      await pd.report(regions, 1, { term, pending: [], stats: { ...noStats, mebibytes } });
      return ((await page(pd, "GET region/id/1"))[1] as { approximate_size: number })
        .approximate_size;
    };
    assert.equal(await sizeAfter([whole], 1, 60), 60);
    assert.equal(await sizeAfter([whole], 2, 0), 60);
    assert.equal(await sizeAfter([whole], 2, 50), 50);
    assert.equal(await sizeAfter(parts, 2, 0), 0);
  }));
