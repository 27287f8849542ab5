import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { parseAuth, withStoredSecret } from "./instance.core.ts";

test("a credential with only a name keeps the stored secret", () => {
  for (const [mode, stored, sent, expected] of [
    [
      "BASIC",
      { username: "ann", password: "a:é" },
      { username: "bob", password: "" },
      { username: "bob", password: "a:é" },
    ],
    [
      "BASIC",
      { username: "ann", password: "a" },
      { username: "ann", password: "b" },
      { username: "ann", password: "b" },
    ],
    ["CUSTOM", { "X-Old": "a" }, { "X-New": "" }, { "X-New": "a" }],
  ] as const) {
    const headers = parseAuth(mode, stored);
    deepEqual(headers.ok && withStoredSecret(mode, sent, headers.value), expected);
  }
});
