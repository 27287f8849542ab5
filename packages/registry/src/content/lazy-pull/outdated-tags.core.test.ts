import assert from "node:assert/strict";
import { test } from "node:test";
import { isOutdated } from "./outdated-tags.core.ts";

/** Parses states such as `a@5`, oldest first, with the time in minutes. */
function states(text: string) {
  const pairs = text.split(" ").map((state) => state.split("@"));
  return pairs.reverse().map(([id, at]) => ({ digest: id || null, pushedMs: Number(at) * 60_000 }));
}

test("a pushed TAG-esgz is outdated once TAG has left the image that it was pushed with", () => {
  for (const [name, pushed, base, expected] of [
    ["TAG has not moved", "x@1", "a@0", false],
    ["TAG was created later", "x@0", "a@900", false],
    ["TAG has moved", "x@8", "a@0 b@9", true],
    ["TAG has moved back", "x@1", "a@0 b@9 a@20", false],
    ["TAG was deleted and pushed again", "x@1", "a@0 @5 b@9", true],
    ["the pipeline pushes TAG first", "x@1 y@10", "a@0 b@9", false],
    ["only TAG was rolled back", "x@1 y@10", "a@0 b@9 a@20", true],
    ["the pipeline pushes TAG last", "x@0 y@9", "a@1 b@10", false],
    ["that pipeline stopped converting", "x@0 y@9", "a@1 b@10 c@20", true],
    ["TAG followed after hours", "x@0 y@900", "a@1 b@1100", true],
    ["both have the same image", "b@1", "a@0 b@9", false],
  ] as const) {
    assert.equal(isOutdated(states(pushed), states(base)), expected, name);
  }
});
