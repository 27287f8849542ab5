import assert from "node:assert/strict";
import { test } from "node:test";
import { ownBytes } from "./own-bytes.ts";

test("ownBytes copies a view out of its buffer, and leaves a whole buffer alone", () => {
  const whole = Uint8Array.of(1, 2, 3, 4);
  assert.equal(ownBytes(whole), whole);
  assert.deepEqual(new Uint8Array(ownBytes(whole.subarray(1, 3)).buffer), Uint8Array.of(2, 3));
});
