import { deepEqual, doesNotMatch, match, ok } from "node:assert/strict";
import test from "node:test";
import { parseMasterKeys } from "./master-key-file.ts";

const base64 = "q83vEjRWeJCrze8SNFZ4kKvN7xI0VniQq83vEjRWeJA=";
const hex = "0123456789abcdef".repeat(4);

test("a master key file may have comments, blank lines and any line ending", () => {
  for (const end of ["\n", "\r\n", "\r"]) {
    const text = ["\ufeff# new", ` ${base64}\t`, "", hex].join(end);
    deepEqual(parseMasterKeys(text), { ok: true, value: [base64, hex] });
  }
});

test("a line that is no key is refused by its number, and never quoted", () => {
  for (const line of ["q83v", "0".repeat(64), `"${base64}"`, `${base64} ${hex}`]) {
    const parsed = parseMasterKeys(`${hex}\n${line}`);
    ok(!parsed.ok);
    match(parsed.error, /^line 2 /);
    doesNotMatch(parsed.error, /q83v/);
  }
  ok(!parseMasterKeys("# none\n").ok);
});
