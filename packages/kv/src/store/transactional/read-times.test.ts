import { equal } from "node:assert/strict";
import { test } from "node:test";
import { ReadTimes } from "./read-times.ts";

const aheadMax = 1_000n;
const far = 1_000_000n;

/** Restarts at PD's time 100, with these reads before the request and during it. */
async function maxTsAfter(before: bigint[], during: bigint[]): Promise<bigint> {
  const times = new ReadTimes();
  for (const readTs of before) times.raise(readTs);
  const restarted = times.restart(async () => 100n, aheadMax);
  for (const readTs of during) times.raise(readTs);
  await restarted;
  return times.maxTs;
}

test("a read far in the future is forgotten, but not the reads that PD's answer may precede", async () => {
  equal(await maxTsAfter([50n, far], []), 100n);
  equal(await maxTsAfter([far], [120n, 110n]), 120n);
  equal(await maxTsAfter([far], [far - 1n]), far - 1n);
});

test("max_ts is not lowered while it is near PD's time", async () => {
  equal(await maxTsAfter([500n], [120n]), 500n);
});
