import assert from "node:assert/strict";
import { test } from "node:test";
import { safeEverywhere } from "./safe-ranges.ts";

test("all keys are as safe as the key whose best replica is furthest behind", () => {
  const cases = [
    [[], "@0"],
    [["-@5"], "@5"],
    [["-m@5"], "m@0"],
    [["a-@5"], "@0"],
    [["-f@5", "m-@5"], "f@0"],
    [["m-@3", "-m@9", "m-@7", "-m@0"], "m@7"],
    [["-@2", "-f@9", "m-@8"], "f@2"],
    [["-p@9", "b-c@9", "m-@8", "-@1"], "p@8"],
  ] as const;
  for (const [ranges, expected] of cases) {
    const { laggingKey, safeTs } = safeEverywhere(
      ranges.map((range) => {
        const [start = "", end = "", time = ""] = range.split(/[-@]/);
        return { startKey: Buffer.from(start), endKey: Buffer.from(end), safeTs: BigInt(time) };
      }),
    );
    assert.equal(`${laggingKey}@${safeTs}`, expected, ranges.join(" "));
  }
});
