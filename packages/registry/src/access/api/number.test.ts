// Ids derived from names are safe integers and differ for similar names.

import assert from "node:assert/strict";
import test from "node:test";
import { numberOf } from "./number.ts";

test("names that differ little have numbers of their own", () => {
  const numbers = new Set<number>();
  const count = 200_000;
  for (let index = 0; index < count; index += 1) {
    const number = numberOf(`team-${index % 100}/app-${(index - (index % 100)) / 100}`);
    assert.ok(Number.isSafeInteger(number) && number >= 0);
    numbers.add(number);
  }
  assert.equal(numbers.size, count);
  assert.equal(numberOf("library/app"), numberOf("library/app"));
});
