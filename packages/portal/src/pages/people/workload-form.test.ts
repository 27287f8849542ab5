import { deepEqual, equal } from "node:assert/strict";
import test from "node:test";
import { claimLines, parseClaims, parseKeySet } from "./workload-form.ts";

test("claims are read line by line, and a bad line is not skipped", () => {
  const claims = parseClaims(" sub = a=1\r\n\nref=main\nsub=b*\n");
  deepEqual(claimLines(claims ?? {}), ["sub=a=1", "sub=b*", "ref=main"]);
  for (const text of ["", "sub=a\nref", "sub="]) equal(parseClaims(text), null);
});

test("a key set is a JSON object with a list of keys", () => {
  deepEqual(parseKeySet('\ufeff{"keys": []}'), { keys: [] });
  for (const text of ["null", "[]", "{"]) equal(parseKeySet(text), null);
});
