import assert from "node:assert/strict";
import { test } from "node:test";
import { type DataRange, type Region, regionRange } from "../../core/index.ts";
import { miss, type RegionFeed, RegionFeeds } from "./region-feeds.ts";

/** "ac" is the keys [a, c). */
function region(keys: string): Region {
  const bounds = { startKey: Buffer.from(keys.charAt(0)), endKey: Buffer.from(keys.charAt(1)) };
  return { id: 1, ...bounds, epoch: { confVersion: 1, version: 1 }, peers: [] };
}

const range = (keys: string) => regionRange(region(keys));
const text = (keys?: DataRange | null) =>
  keys ? `${keys.lower.subarray(1)}${keys.upper.subarray(1)}` : "-";

function follow(states: Record<string, Partial<RegionFeed>>): RegionFeeds {
  const feeds = new RegionFeeds();
  feeds.update(Object.keys(states).map(region), () => true, 0);
  for (const feed of feeds.all) {
    Object.assign(feed, { missed: null, resolvedTs: 5n, queuedTs: 5n }, states[text(feed)]);
  }
  return feeds;
}

function describe({ all }: RegionFeeds): string[] {
  return all.map(({ missed, queuedTs, resolvedTs, scan }) => {
    return `missed ${text(missed)} scan ${text(scan?.rest)} queued ${queuedTs} resolved ${resolvedTs}`;
  });
}

test("the parts of a split continue the scan, and are dropped unless the store comes to lead them", () => {
  const feeds = follow({ ak: { missed: range("bc"), scan: { rest: range("fk"), safeTs: 9n } } });
  const parts = ["ad", "dg", "gk"].map(region);
  feeds.update(parts, () => false, 1_000);
  assert.deepEqual(describe(feeds), [
    "missed bc scan - queued 9 resolved 5",
    "missed - scan fg queued 5 resolved 5",
    "missed - scan gk queued 5 resolved 5",
  ]);
  feeds.update(parts, (part) => part === parts[1], 10_000);
  assert.deepEqual(feeds.all.map(text), ["dg"]);
});

test("a merged region lacks what either source lacked", () => {
  const feeds = follow({ cf: { resolvedTs: 3n }, fk: { scan: { rest: range("gh"), safeTs: 9n } } });
  feeds.update([region("ck")], () => true, 0);
  assert.deepEqual(describe(feeds), ["missed gh scan - queued 5 resolved 3"]);
  feeds.update([region("ak")], () => true, 0);
  assert.deepEqual(describe(feeds), ["missed ah scan - queued 0 resolved 0"]);
});

test("a row that is taken back cancels the timestamps that counted on it", () => {
  const feeds = follow({ ak: { scan: { rest: range("fk"), safeTs: 9n } } });
  miss(feeds.all[0] ?? assert.fail(), Buffer.from("zb"));
  feeds.retract(Buffer.from("zd"));
  assert.deepEqual(describe(feeds), ["missed bd\0 scan fk queued 0 resolved 5"]);
  assert.equal(feeds.all[0]?.scan?.safeTs, 0n);
});
