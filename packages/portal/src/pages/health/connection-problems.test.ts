import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { findConnectionProblems } from "./connection-problems.ts";

const cases = [
  ["https://r.example", "https://r.example", {}, []],
  ["https://r.example", "https://R.example:443", {}, []],
  ["http://[::1]:5000", "http://[::1]:5000", { has_external_url: true }, []],
  ["https://r.example", "http://r.example:443", {}, ["forwardedProto"]],
  ["http://r.example", "https://r.example", {}, ["forwardedProto"]],
  ["https://r.example:8443", "https://r.example", {}, ["host"]],
  ["https://r.example", "", {}, ["host"]],
  ["https://r.example", "http://127.0.0.1:5000", {}, ["forwardedProto", "host"]],
  ["https://r.example", "http://old.example", { has_external_url: true }, ["externalUrl"]],
  ["http://r.example", "http://r.example", { has_authorization: false }, ["authorization"]],
] as const;

for (const [browserUrl, origin, change, expected] of cases) {
  test(`finds [${expected}] at ${browserUrl} if the registry reports "${origin}"`, () => {
    const connection = { origin, has_external_url: false, has_authorization: true, ...change };
    deepEqual(findConnectionProblems(browserUrl, connection), expected);
  });
}
