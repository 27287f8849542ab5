import assert from "node:assert/strict";
import { test } from "node:test";
import { isLaterWrite, winsStalemate } from "./wrong-clocks.core.ts";

const nowMs = Date.UTC(2027, 0, 1);
/** The times are in minutes from now. */
const write = (version: number, pushed: number, tagOrigin: "local" | "replicated" = "local") => ({
  tagVersion: nowMs + version * 60_000,
  pushedMs: nowMs + pushed * 60_000,
  tagOrigin,
});

for (const [name, ours, theirs, isLater] of [
  ["right clocks leave the order to the versions", write(-2, -1), write(-1, -2), false],
  ["a push replaces one from the future", write(0, 0), write(480, 480), true],
  ["a push replaces an earlier one with an inherited version", write(0, 0), write(480, -1), true],
  ["a later push with an inherited version stays", write(-2, -2), write(480, -1), false],
  ["a push that is older than the clock's error loses", write(-60, -60), write(5, 5), false],
  ["an echo does not replace a user's push", write(0, 0, "replicated"), write(480, 480), false],
  ["two pushes from the future keep their order", write(479, 479), write(480, 480), false],
] as const) {
  test(name, () => assert.equal(isLaterWrite(ours, theirs, nowMs), isLater));
}

for (const lateMinutes of [480, 525_600, nowMs / 60_000 - 60]) {
  test(`a push from a clock that was ${lateMinutes} minutes late counts by its real time`, () => {
    const endMs = nowMs - lateMinutes * 60_000;
    const corrections = [{ startMs: endMs - 3_600_000, endMs, atMs: nowMs }];
    const pushed = -lateMinutes - 10;
    const wins = (ours: ReturnType<typeof write>, theirs: number, policyCreatedMs = 0) =>
      isLaterWrite(ours, write(theirs, theirs), nowMs, { corrections, policyCreatedMs });
    assert.equal(wins(write(-90, pushed), -20), true);
    assert.equal(wins(write(pushed, pushed), -20, nowMs - 7_200_000), true);
    assert.equal(wins(write(-90, pushed), -5), false);
    assert.equal(wins(write(-90, pushed, "replicated"), -20), false);
    assert.equal(wins(write(pushed, pushed), -20), false, "the push may really be that old");
  });
}

test("a long downtime does not make an earlier push look later", () => {
  const endMs = nowMs - 5 * 86_400_000;
  const corrections = [{ startMs: 0, endMs, atMs: nowMs, isSteady: true, isUnconfirmed: true }];
  const pushed = -5 * 1_440 - 10;
  const past = { corrections, policyCreatedMs: endMs };
  assert.equal(isLaterWrite(write(pushed, pushed), write(-20, -20), nowMs, past), false);
});

test("a stalemate spares a younger push, one of unknown age and the later of two copies", () => {
  const own = (ageMsMax?: number) => ({ tagOrigin: "local", pushedMs: 1, ageMsMax }) as const;
  const copy = (pushedMs: number) => ({ tagOrigin: "replicated", pushedMs }) as const;
  assert.equal(winsStalemate(own(5), own(5)), true);
  assert.equal(winsStalemate(own(5), own(4)), false);
  assert.equal(winsStalemate(own(5), own()), false);
  assert.equal(winsStalemate(copy(2), own(5)), false);
  assert.equal(winsStalemate(copy(2), copy(1)), true);
  assert.equal(winsStalemate(copy(1), copy(2)), false);
});
