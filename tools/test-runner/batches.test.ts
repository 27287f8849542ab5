import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { planBatches } from "./batches.ts";

test("every file is in one batch, with files of its package only", () => {
  const files = ["packages/kv", "packages/registry", "tools"].flatMap((folder) =>
    Array.from({ length: 131 }, (_, index) => `${folder}/src/${index}.test.ts`),
  );
  const alone = "packages/kv/src/7.test.ts";
  const batches = planBatches(files, (file) => file === alone);
  deepEqual(batches.flat().sort(), files.toSorted());
  deepEqual(batches[0], [alone]);
  equal(batches.length, 13);
  for (const batch of batches) {
    ok(batch.length <= 40);
    equal(new Set(batch.map((file) => file.split("/src/")[0])).size, 1);
  }
});

test("a few files run side by side", () => {
  const files = ["tools/a.test.ts", "tools/b.test.ts"];
  equal(planBatches(files, () => false).length, 2);
});
