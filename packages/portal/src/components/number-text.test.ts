import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { readNumber } from "./number-text.ts";

test("a separator is read only if it can mean one thing", () => {
  const values = { " ": "", "1000": 1000, "1,5": 1.5, "1.5": 1.5, "0,125": 0.125, "１２": 12 };
  for (const [text, value] of Object.entries(values)) deepEqual(readNumber(text, true), { value });
  for (const allowDecimal of [true, false]) {
    for (const text of ["1,500", "1.500", "1 500", "1\u202f500", "1'500", "1，500"]) {
      deepEqual(readNumber(text, allowDecimal), { problem: "separator", whole: "1500" }, text);
    }
  }
  deepEqual(readNumber("1.5", false), { problem: "notWhole" });
  for (const text of ["1,000.5", "-1", "1e3", "5 GB", "."]) {
    deepEqual(readNumber(text, true), { problem: "notNumber" }, text);
  }
});
