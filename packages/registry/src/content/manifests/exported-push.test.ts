import assert from "node:assert/strict";
import { test } from "node:test";
import { type ManifestPush, originOf } from "./exported-push.ts";

test("top-level fields of a push become its origin", () => {
  const of = (fields: object) => originOf({ nowMs: 9, ...fields } as ManifestPush);
  const replicated = { type: "replication", tagVersion: 5, pushedMs: 9, mayBackdate: false };
  assert.deepEqual(of({ tagVersion: 5 }), replicated);
  const others = [{}, { isCopy: true }, { convertedFrom: "x" }, { restored: {}, pushedMs: 1 }];
  assert.deepEqual(
    others.map((each) => of(each)?.type),
    [undefined, "copy", "conversion", "restore"],
  );
});
