import assert from "node:assert/strict";
import { test } from "node:test";
import { SafeRanges, type Segment } from "./safe-ranges.ts";
import { SharedTs } from "./shared-timestamps.ts";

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
    const all = new SafeRanges();
    for (const range of ranges) {
      const [start = "", end = "", time = ""] = range.split(/[-@]/);
      all.raise({ startKey: Buffer.from(start), endKey: Buffer.from(end) }, BigInt(time));
    }
    const { laggingKey, safeTs } = all.least();
    assert.equal(`${laggingKey}@${safeTs}`, expected, ranges.join(" "));
  }
});

test("keys that are idle on two stores follow the later timestamp, and keep it when they leave", () => {
  const ranges = new SafeRanges();
  const [old, current] = [new SharedTs<Segment>(), new SharedTs<Segment>()];
  const parse = (range: string) => {
    const [start = "", end = ""] = range.split("-");
    return { startKey: Buffer.from(start), endKey: Buffer.from(end) };
  };
  const steps = [
    [current, [], 5n, ["-f", "f-m"], "m@0"],
    [old, [], 3n, ["-"], "m@3"],
    [current, [], 6n, ["m-"], "@6"],
    [current, ["f-m"], 8n, [], "f@6"],
    [old, ["-"], 20n, [], "f@6"],
    [current, ["m-"], 9n, ["f-p"], "p@8"],
  ] as const;
  for (const [store, left, timestamp, joined, expected] of steps) {
    ranges.updateIdle(store, { left: left.map(parse), timestamp, joined: joined.map(parse) });
    const { laggingKey, safeTs } = ranges.least();
    assert.equal(`${laggingKey}@${safeTs}`, expected);
  }
});
