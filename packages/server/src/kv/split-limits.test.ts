import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { splitLimitsOf } from "./split-limits.ts";

const MiB = 2 ** 20;
const config = { regionMaxKeys: 9, regionSplitKeys: 6, regionSplitSize: 256 * MiB };

test("only an explicit limit enlarges replicated regions, once snapshots are files", () => {
  let hasFiles = false;
  const all = [
    splitLimitsOf({ ...config, regionMaxSize: null }, null),
    ...[null, 8 * MiB, 384 * MiB].map((regionMaxSize) =>
      splitLimitsOf({ ...config, regionMaxSize }, () => hasFiles),
    ),
  ];
  const sizes = () => all.map((each) => `${each.regionBytesMax / MiB}/${each.partBytes / MiB}`);
  deepEqual(sizes(), ["384/256", "96/64", "8/8", "96/64"]);
  hasFiles = true;
  deepEqual(sizes(), ["384/256", "96/64", "8/8", "384/256"]);
});
