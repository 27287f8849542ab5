import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Clock } from "@sampan/env";
import { graceMs, HangDetector, probeEveryMs, probesMax } from "./hang-detector.ts";

function suspected() {
  let nowMs = 0;
  const sleepers = new Map<() => void, number>();
  const sleep: Clock["sleep"] = (ms, signal) =>
    new Promise((resolve) => {
      sleepers.set(resolve, nowMs + ms);
      signal?.addEventListener("abort", () => resolve());
    });
  const probes: { signal: AbortSignal; answer(isAnswered: boolean): void }[] = [];
  const detector = new HangDetector(
    { sleep } as Clock,
    (signal) => new Promise((answer) => probes.push({ signal, answer })),
  );
  async function pass(ms: number): Promise<void> {
    for (const endMs = nowMs + ms; nowMs < endMs; await nextTurn()) {
      nowMs += probeEveryMs;
      for (const [wake, atMs] of sleepers) if (atMs <= nowMs) wake();
    }
  }
  detector.suspect();
  return { detector, probes, pass };
}

test("after one lost request, others only wait for the probe", async () => {
  const { detector, probes, pass } = suspected();
  const waiting = detector.isHung();
  probes[0]?.answer(true);
  assert.equal(await waiting, false);
  await pass(graceMs);
  assert.equal(probes.length, 1);
});

test("a hung server fails requests without a wait, until the first probe is answered", async () => {
  const { detector, probes, pass } = suspected();
  const waiting = detector.isHung();
  await pass(graceMs);
  assert.equal(await waiting, true);
  detector.suspect();
  probes[0]?.answer(false);
  assert.equal(await detector.isHung(), true);
  await pass(3 * probesMax * probeEveryMs);
  assert.equal(probes.filter(({ signal }) => !signal.aborted).length, probesMax);
  probes.at(-1)?.answer(true);
  await nextTurn();
  assert.equal(await detector.isHung(), false);
  assert.ok(probes.every(({ signal }) => signal.aborted));
});
