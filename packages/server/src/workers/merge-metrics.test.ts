import { equal } from "node:assert/strict";
import { test } from "node:test";
import { mergeMetrics } from "./merge-metrics.ts";

test("each metric is described once, followed by the samples of all workers", () => {
  const a = "# HELP a A.\n# TYPE a histogram\n";
  const b = "# HELP b B.\n# TYPE b gauge\n";
  const pages = new Map([
    [1, `${a}a_bucket{le="1",path="{x} y"} 3\na_count 3\n`],
    [2, `${b}b 7\n\n${a}a_count 0\n`],
  ]);
  equal(
    mergeMetrics(pages),
    `${a}a_bucket{worker="1",le="1",path="{x} y"} 3\na_count{worker="1"} 3\n` +
      `a_count{worker="2"} 0\n\n${b}b{worker="2"} 7\n`,
  );
});
