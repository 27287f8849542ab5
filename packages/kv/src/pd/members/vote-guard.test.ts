import assert from "node:assert/strict";
import { test } from "node:test";
import { newMessage } from "@sampan/raft";
import { VoteGuard } from "./vote-guard.ts";

const last = { term: 2, index: 10 };
const better = { term: 3, index: 9 };

for (const [what, third, isOldCopy, seconds] of [
  ["has the same log", last, false, 0],
  ["has the same log", last, true, 0],
  ["is down", undefined, false, 3],
  ["is down", undefined, true, Infinity],
  ["does not report its log", null, false, 0],
  ["does not report its log", null, true, Infinity],
  ["has a better log", better, false, 15],
  ["has a better log", better, true, Infinity],
] as const) {
  test(`if the third voter ${what}, ${isOldCopy ? "an old copy" : "a member"} waits ${seconds} s`, () => {
    const guard = new VoteGuard();
    for (let second = 0; second < 60; second += 1) {
      const view = { nowMs: (100 + second) * 1_000, others: [2, 3], last, isOldCopy };
      guard.hear(2, last, view);
      if (third !== undefined) guard.hear(3, third, view);
      for (const type of ["pre-vote", "vote", "vote-response", "timeout-now"] as const) {
        const message = newMessage(type, 1, { from: 2, logTerm: last.term, index: last.index });
        assert.equal(guard.admits(message, view), second >= seconds);
      }
    }
  });
}

test("an old copy does not follow a leader that has a successor", () => {
  const guard = new VoteGuard();
  const view = { nowMs: 0, others: [2, 3], last, isOldCopy: true };
  guard.hear(3, better, view);
  const admits = (term: number) => guard.admits(newMessage("append", 1, { from: 2, term }), view);
  assert.deepEqual([2, 3].map(admits), [false, true]);
});
