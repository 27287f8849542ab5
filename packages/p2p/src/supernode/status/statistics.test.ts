import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { SwarmStatistics } from "./statistics.ts";

const progress = (fromPeers: number, fromSupernode: number, sent: number) => {
  return { type: "progress", fromPeers, fromSupernode, fromSource: 0, sent } as const;
};

test("totals count each byte once, even if a member enters again", () => {
  const statistics = new SwarmStatistics<string>(1_000);
  statistics.note("a", progress(100, 50, 0), 0);
  statistics.note("a", progress(200, 50, 0), 1_000);
  statistics.note("b", progress(10, 0, 0), 1_000);
  statistics.note("a", progress(30, 0, 0), 2_000);
  deepEqual(statistics.totals, { fromPeers: 240, fromSupernode: 50, fromSource: 0 });
});

test("a swarm that keeps all its links busy is at the limit", () => {
  // Two members, 1,000 bytes, and 1 byte per millisecond on every link, including the supernode's.
  const statistics = new SwarmStatistics<string>(1_000);
  equal(statistics.ratioToLimit(1), null);
  for (const member of ["a", "b"]) statistics.note(member, progress(0, 0, 0), 0);
  for (const member of ["a", "b"]) statistics.note(member, progress(500, 500, 1_000), 1_000);
  equal(statistics.ratioToLimit(1), 1);
  // The same with a much faster supernode, and links that were idle half the time.
  const slow = new SwarmStatistics<string>(1_000);
  slow.note("a", progress(0, 0, 0), 0);
  slow.note("a", progress(0, 900, 0), 1_000);
  slow.note("a", progress(0, 1_000, 0), 2_000);
  equal(slow.ratioToLimit(10), 1.8);
});
