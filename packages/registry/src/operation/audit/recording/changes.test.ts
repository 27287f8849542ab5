// The comparison of values, its limits, and redaction.

import { deepEqual, equal, ok } from "node:assert/strict";
import test from "node:test";
import { changeText } from "../../../base/schema/event.ts";
import { changesBetween, changesMax, valueCharsMax } from "./changes.ts";

const texts = (...states: Parameters<typeof changesBetween>) =>
  changesBetween(...states).map(changeText);

test("a list shows the removed and the added items, or its new order", () => {
  deepEqual(texts({ tags: ["a", "b"] }, { tags: ["b", "c"] }), ['tags: ["a"] -> ["c"]']);
  deepEqual(texts({ ids: [1, 2] }, { ids: [2, 1] }), ["ids: [1,2] -> [2,1]"]);
  deepEqual(texts({ ids: [1], name: "", update_time: 1 }, { ids: [1], update_time: 2 }), []);
});

test("a count that a user sets is a change, but one that the registry keeps is not", () => {
  const state = (count: number) => ({ dest_namespace_replace_count: count, repo_count: count });
  deepEqual(texts(state(1), state(2)), ["dest_namespace_replace_count: 1 -> 2"]);
});

test("secrets, unknown text and the private parts of URLs are hidden", () => {
  for (const [value, expected] of [
    [{ new_field: "x" }, "new_field: [hidden]"],
    [{ code: 123456 }, "code: [hidden]"],
    [{ headers: [{ name: "x" }] }, "headers: [hidden]"],
    [{ url: "https://u:p@a.example:8/x?y#z" }, "url: https://a.example:8/[hidden]"],
    [{ url: "https://u:p/q@a.example" }, "url: [hidden]"],
    [{ address: "u:p@a.example/x@y/z" }, "address: a.example/[hidden]"],
    [{ ldap_url: "ldap://u:p@a,ldaps://b" }, "ldap_url: ldap://a,ldaps://b"],
    [{ issuer: "https://u:p@a.example/tenant?key=x" }, "issuer: https://a.example/tenant?[hidden]"],
    [{ comment: "Bearer aB3x" }, "comment: [redacted]"],
  ] as const) {
    deepEqual(texts(null, value), [expected]);
  }
});

test("a secret that was sent is a change, but its mask is not", () => {
  deepEqual(texts({}, {}, { secret: "a", password: "*****", name: "a" }), ["secret: [hidden]"]);
  deepEqual(texts({}, {}, { targets: [{ auth_header: "a" }] }), ["targets.auth_header: [hidden]"]);
});

test("the changes are bounded, and unknown fields cannot displace a known one", () => {
  const padding = Object.fromEntries(Array.from({ length: 500 }, (_, n) => [`key${n}`, "x"]));
  const changes = texts(null, { ...padding, public: "true" });
  deepEqual(
    [changes.length, changes[0], changes.at(-1)],
    [changesMax + 1, "public: true", '…: "401 more"'],
  );
  ok(texts(null, { tags: Array(50_000).fill("a") }).join().length < valueCharsMax);
  const deep = JSON.parse(`${'{"a":['.repeat(20_000)}1${"]}".repeat(20_000)}`);
  equal(texts(null, deep, deep).length, 1);
});
