import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { createWarmUp } from "./warm-up.ts";

test("all servers get the same warm-up, which is the long one if any of them is new", async () => {
  const rounds: string[] = [];
  const warmUp = createWarmUp(6, () => rounds.length * 2_000);
  const round = (server: string) => rounds.push(server);
  await warmUp.run("put", ["a", "b"], round);
  await warmUp.run("get", ["a", "b"], round);
  await warmUp.run("scan", ["c", "b"], round);
  deepEqual(rounds, [..."aaabbb", ..."ab", ..."cccbbb"]);
  deepEqual(warmUp.seconds, { put: 6, get: 1, scan: 6 });
});
