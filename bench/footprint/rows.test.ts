import assert from "node:assert/strict";
import { test } from "node:test";
import { isMet } from "../harness/result.ts";
import { type Line, rowsOf } from "./rows.ts";

const line: Line = { of: "peak", work: "pull", unit: "MB" };
const rounds = (...peaks: number[]) => peaks.map((peak) => ({ peak }));

test("the median is held to its share of the named peer and to its limit", () => {
  const held: Line = { ...line, limit: 60, shares: { distribution: 0.5 } };
  const missed = (middle: number) =>
    rowsOf(held, { sampan: rounds(900, middle, 1), distribution: rounds(100), nginx: rounds(9) })
      .filter((row) => !isMet(row))
      .map(({ peerName }) => peerName);
  assert.deepEqual([50, 51, 61].map(missed), [[], ["distribution"], ["distribution", "limit"]]);
});

test("a figure without a peer or a limit still has a row", () => {
  assert.deepEqual(
    rowsOf(line, { sampan: rounds(7) }).map(({ ours, peer }) => [ours, peer]),
    [[7, null]],
  );
});
