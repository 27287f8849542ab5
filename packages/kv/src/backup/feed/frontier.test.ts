// The frontier agrees with a table that has one timestamp for each key.

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Frontier } from "./frontier.ts";

const bounds = ["", "00", "61", "6100", "80", "ff", ""].map((hex) => Buffer.from(hex, "hex"));

test("overlapping, stale and disconnected spans resolve exactly what they cover", () => {
  const { random } = createSimulatedWorld(1).env;
  const frontier = new Frontier(10n);
  let table = bounds.slice(1).map(() => 10);
  const drawSpan = () => {
    const start = random.int(table.length);
    const end = start + 1 + random.int(table.length - start);
    const from = Math.min(...table) - 3 + random.int(8);
    const to = from + random.int(8);
    table = table.map((ts, at) => (at >= start && at < end && ts >= from ? Math.max(ts, to) : ts));
    const [startKey, endKey] = [bounds[start], bounds[end]];
    ok(startKey && endKey);
    return { startKey, endKey, fromTs: BigInt(from), resolvedTs: BigInt(to) };
  };
  for (let round = 0; round < 1_000; round += 1) {
    frontier.add(Array.from({ length: random.int(4) }, drawSpan));
    equal(frontier.timestamp, BigInt(Math.min(...table)));
  }
  ok(frontier.timestamp > 100n);
});
