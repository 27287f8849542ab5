import assert from "node:assert/strict";
import { test } from "node:test";
import type { FactsReport } from "../core/index.ts";
import { page } from "./testing/page.ts";
import { type PdWorld, region, withPd } from "./testing/pd-world.ts";

function tell({ pd }: PdWorld, storeId: number, report: Partial<FactsReport> = {}) {
  const idle = { apiVersion: "v1", held: null, wanted: null, isWrite: false, vote: 0 } as const;
  return pd.exchangeFacts?.({ ...idle, hasStrays: false, storeId, ...report }) ?? assert.fail();
}

/** Store 1 has all regions, and store 2 none. */
function withStores(body: (world: PdWorld) => Promise<void>): Promise<void> {
  return withPd(async (world) => {
    await world.pd.report([region(5, "", "m", 2), region(6, "m", null, 2)], 1);
    for (const id of [1, 2]) {
      await world.pd.register({ id, address: `store-${id}:1`, statusAddress: "", labels: {} });
    }
    await body(world);
  });
}

const rawWrite = { wanted: "raw", isWrite: true } as const;
const txnWrite = { wanted: "transactional", isWrite: true } as const;

test("of two first writers on different stores, one wins durably", () =>
  withStores(async (world) => {
    const replies = await Promise.all([tell(world, 1, rawWrite), tell(world, 2, txnWrite)]);
    await world.losePower();
    replies.push(await tell(world, 2, txnWrite));
    assert.deepEqual(
      replies.map(({ mode }) => mode),
      ["raw", "raw", "raw"],
    );
  }));

test("an empty store cannot decide before those with the regions have reported", () =>
  withStores(async (world) => {
    assert.equal((await tell(world, 2, txnWrite)).mode, null);
    const recorded = { apiVersion: "v1", mode: "raw", isMixed: false, isRecorded: true, vote: 0 };
    assert.deepEqual(await tell(world, 1, { held: "raw" }), recorded);
  }));

test("the kind is cleared only if every store is empty, and none writes meanwhile", async () => {
  const cases = [
    [{}, null],
    [{ held: "raw" }, "raw"],
    [{ vote: 0 }, "raw"],
    [rawWrite, "raw"],
  ] as const;
  for (const [answer, expected] of cases) {
    await withStores(async (world) => {
      await tell(world, 1, rawWrite);
      const { vote } = await tell(world, 2, txnWrite);
      await tell(world, 1, { vote, ...answer });
      assert.equal((await tell(world, 2, { vote })).mode, expected);
    });
  }
});

test("an unencoded boundary is merged away, in spite of a rule, unless the keys are raw", async () => {
  const cases = [
    [{}, ["merge"]],
    [{ held: "transactional" }, ["merge"]],
    [{ held: "transactional", hasStrays: true }, []],
    [{ apiVersion: "v2" }, ["merge"]],
    [{ held: "raw" }, ["split"]],
    [{ apiVersion: "v1ttl" }, ["split"]],
  ] as const;
  for (const [report, expected] of cases) {
    await withStores(async (world) => {
      const { pd, simulated } = world;
      const rule = {
        group_id: "a",
        id: "a",
        role: "voter",
        count: 1,
        start_key: "6d",
        end_key: "6e",
      };
      assert.equal((await page(pd, "POST config/rule", rule))[0], 200);
      const sent = new Set<string>();
      const note = (name: string) => async () => void sent.add(name);
      pd.attach(1, {
        split: note("split"),
        merge: note("merge"),
        applyOperator: async () => undefined,
      });
      for (const id of [1, 2]) await Promise.all([tell(world, id, report), pd.beat(id)]);
      const stop = new AbortController();
      simulated.env.clock.timer(2_000, () => stop.abort());
      await pd.run(stop.signal);
      assert.deepEqual([...sent], expected);
    });
  }
});

test("a cluster stays mixed until every store has reported no strays", () =>
  withStores(async (world) => {
    await tell(world, 2, { held: "raw", hasStrays: true });
    await world.losePower();
    assert.equal((await tell(world, 1, { held: "raw" })).isMixed, true);
    assert.equal((await tell(world, 2, { held: "raw" })).isMixed, false);
  }));
