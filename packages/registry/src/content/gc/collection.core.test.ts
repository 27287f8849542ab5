import assert from "node:assert/strict";
import { test } from "node:test";
import { decideDeletion, shouldCondemn } from "./collection.core.ts";

test("only what is live, not needed and not young is condemned", () => {
  for (const state of ["live", "condemned"] as const) {
    for (const isNeeded of [true, false]) {
      for (const isYoung of [true, false]) {
        const expected = state === "live" && !isNeeded && !isYoung;
        assert.equal(shouldCondemn({ state, isNeeded, isYoung }), expected);
      }
    }
  }
});

test("the delete phase deletes only what its own mark phase condemned and is not needed", () => {
  const check = (found: Parameters<typeof decideDeletion>[0], expected: string) =>
    assert.equal(decideDeletion(found), expected);
  check({ state: "condemned", isSame: true, isNeeded: false }, "delete");
  check({ state: "condemned", isSame: true, isNeeded: true }, "revive");
  check({ state: "condemned", isSame: false, isNeeded: false }, "leave");
  check({ state: "condemned", isSame: false, isNeeded: true }, "leave");
  check({ state: "live", isSame: true, isNeeded: false }, "leave");
});
