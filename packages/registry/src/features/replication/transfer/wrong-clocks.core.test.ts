import assert from "node:assert/strict";
import { test } from "node:test";
import { isLaterWrite } from "./wrong-clocks.core.ts";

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
