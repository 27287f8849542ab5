import assert from "node:assert/strict";
import { test } from "node:test";
import { type DataRange, type Region, regionRange } from "../../core/index.ts";
import { type FeedStore, type RegionFeed, RegionFeeds } from "./region-feeds.ts";

/** "ac" is the keys [a, c). */
function region(keys: string): Region {
  const bounds = { startKey: Buffer.from(keys.charAt(0)), endKey: Buffer.from(keys.charAt(1)) };
  return { id: keys.charCodeAt(1), ...bounds, epoch: { confVersion: 1, version: 1 }, peers: [] };
}

const range = (keys: string) => regionRange(region(keys));
const text = (keys?: DataRange | null) =>
  keys ? `${keys.lower.subarray(1)}${keys.upper.subarray(1)}` : "-";

function storeOf(regions: readonly Region[], idleTs = 0n): FeedStore {
  const regionOf = (id: number) => regions.find((each) => each.id === id) ?? null;
  return { regionOf, leads: () => true, isIdle: () => true, idleTs: () => idleTs };
}

function update(feeds: RegionFeeds, regions: Region[], leads: FeedStore["leads"], nowMs: number) {
  const ids = regions.map(({ id }) => id);
  feeds.update(ids, { ...storeOf(regions), leads }, nowMs);
}

function follow(states: Record<string, Partial<RegionFeed>>): RegionFeeds {
  const feeds = new RegionFeeds();
  update(feeds, Object.keys(states).map(region), () => true, 0);
  for (const feed of feeds.active) {
    Object.assign(feed, { missed: null, resolvedTs: 5n, queuedTs: 5n }, states[text(feed)]);
  }
  return feeds;
}

function describe({ active }: RegionFeeds): string[] {
  return [...active].map(({ missed, queuedTs, resolvedTs, scan }) => {
    return `missed ${text(missed)} scan ${text(scan?.rest)} queued ${queuedTs} resolved ${resolvedTs}`;
  });
}

test("the parts of a split continue the scan, and are dropped unless the store comes to lead them", () => {
  const feeds = follow({ ak: { missed: range("bc"), scan: { rest: range("fk"), safeTs: 9n } } });
  const parts = ["ad", "dg", "gk"].map(region);
  update(feeds, parts, () => false, 1_000);
  assert.deepEqual(describe(feeds), [
    "missed bc scan - queued 9 resolved 5",
    "missed - scan fg queued 5 resolved 5",
    "missed - scan gk queued 5 resolved 5",
  ]);
  update(feeds, parts, (part) => part === parts[1], 10_000);
  assert.deepEqual([...feeds.active].map(text), ["dg"]);
});

test("a merged region lacks what either source lacked", () => {
  const feeds = follow({ cf: { resolvedTs: 3n }, fk: { scan: { rest: range("gh"), safeTs: 9n } } });
  update(feeds, [region("ck")], () => true, 0);
  assert.deepEqual(describe(feeds), ["missed gh scan - queued 5 resolved 3"]);
  update(feeds, [region("ak")], () => true, 0);
  assert.deepEqual(describe(feeds), ["missed ah scan - queued 0 resolved 0"]);
});

test("a row that is taken back cancels the timestamps that counted on it", () => {
  const feeds = follow({ ak: { scan: { rest: range("fk"), safeTs: 9n } } });
  feeds.miss([...feeds.active][0] ?? assert.fail(), Buffer.from("zb"));
  feeds.retract(Buffer.from("zd"));
  assert.deepEqual(describe(feeds), ["missed bd\0 scan fk queued 0 resolved 5"]);
  assert.equal([...feeds.active][0]?.scan?.safeTs, 0n);
});

test("idle feeds advance without a visit, until they miss a row or their region changes", () => {
  const feeds = follow({ ac: {}, cf: {}, fk: {}, km: {} });
  const regions = [...feeds.active].map((feed) => feed.region);
  assert.deepEqual(feeds.resolveIdle(storeOf(regions), 99n)?.joined, regions);
  const unvisited = {
    ...storeOf([], 7n),
    regionOf: () => assert.fail(),
    isIdle: () => assert.fail(),
  };
  feeds.update([], unvisited, 0);
  const event = { type: "idle", left: [], joined: [], resolvedTs: 7n };
  assert.deepEqual(feeds.resolveIdle(unvisited, 99n), event);
  assert.deepEqual([feeds.below(7n).length, feeds.below(8n).length], [0, 4]);

  const part = region("bc");
  const store = storeOf([part, ...regions], 9n);
  feeds.update([part.id], store, 0);
  feeds.miss(feeds.byKey(Buffer.from("zd")) ?? assert.fail(), Buffer.from("zd"));
  feeds.retract(Buffer.from("zg"));
  const left = regions.slice(0, 3);
  assert.deepEqual(feeds.resolveIdle(store, 8n), { ...event, left, resolvedTs: 8n });
  assert.deepEqual(describe(feeds), [
    "missed - scan - queued 7 resolved 7",
    "missed dd\0 scan - queued 9 resolved 7",
    "missed gg\0 scan - queued 0 resolved 7",
  ]);
});
