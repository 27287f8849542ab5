import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Peer } from "../../proto/metapb.ts";
import { type KnownRegion, RegionCache } from "./region-cache.ts";

test("the cache agrees with a plain list under random changes", () => {
  const { random } = createSimulatedWorld(1).env;
  const cache = new RegionCache();
  let list: { from: number; to: number; region: KnownRegion }[] = [];
  for (let step = 0; step < 3_000; step++) {
    const from = random.int(100);
    const to = from > 95 ? Infinity : from + 1 + random.int(6);
    const leader = { storeId: BigInt(random.int(3)) } as Peer;
    const range = { start: Buffer.of(from), end: to === Infinity ? null : Buffer.of(to) };
    const region = {
      ...range,
      id: BigInt(step),
      epoch: { confVer: 1n, version: 1n },
      peers: [leader],
      leader,
    };
    const replaced = list.filter((each) => each.from < to && from < each.to);
    cache.add(region);
    for (const each of replaced) cache.drop(each.region);
    list = [...list.filter((each) => !replaced.includes(each)), { from, to, region }];
    if (step % 50 === 0) {
      cache.dropLedBy(leader.storeId);
      list = list.filter((each) => each.region.leader.storeId !== leader.storeId);
    }
    const at = (key: number) =>
      list.find((each) => each.from <= key && key < each.to)?.region ?? null;
    const key = random.int(105);
    assert.equal(cache.find(Buffer.of(key)), at(key));
    assert.equal(cache.findBefore(Buffer.of(key)), at(key - 1));
    assert.equal(cache.findBefore(null), at(255));
    assert.equal(cache.size, list.length);
  }
});
