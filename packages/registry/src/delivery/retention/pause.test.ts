import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { createPause } from "./pause.ts";

test("a pause takes a quarter of the step before it, within limits", async () => {
  let nowMs = 0;
  const slept: number[] = [];
  const sleep = async (ms: number) => {
    slept.push(ms);
    nowMs += ms;
  };
  const pause = createPause({ monotonic: () => nowMs, sleep }, new AbortController().signal);
  for (const stepMs of [0, 40, 40, 5_000]) {
    nowMs += stepMs;
    await pause();
  }
  deepEqual(slept, [1, 10, 10, 20]);
});
