// Tests that the client recognizes the store's refusals.

import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { isRefusal } from "../client/refusals.ts";
import { APIVersion } from "../proto/kvrpcpb.ts";
import { mixedModeError, versionError } from "./admission.ts";
import { ttlError } from "./raw/raw-writes.ts";

const codes = [
  "needs-api-v1",
  "needs-api-v2",
  "transactional-only",
  "raw-only-api",
  "no-ttl",
] as const;

for (const [message, expected] of [
  [versionError("v1", "raw", { apiVersion: APIVersion.v2 }), ["needs-api-v1"]],
  [versionError("v2", "raw", { apiVersion: APIVersion.v1 }), ["needs-api-v2"]],
  [
    versionError("v1ttl", "transactional", { apiVersion: APIVersion.v1 }),
    ["raw-only-api", "no-ttl"],
  ],
  [mixedModeError("raw"), ["transactional-only"]],
  [mixedModeError("transactional"), []],
  [ttlError("v1", [1n], 1), ["raw-only-api", "no-ttl"]],
  ["Ttl is not enabled, but get put request with ttl", ["no-ttl"]],
] as const) {
  test(`the client recognizes "${message}"`, () => {
    deepEqual(
      codes.filter((code) => isRefusal(new Error(message ?? ""), code)),
      expected,
    );
  });
}
