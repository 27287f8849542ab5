import { equal } from "node:assert/strict";
import { test } from "node:test";
import { isThisMachine } from "./agent-requests.ts";

test("only this machine's addresses may get a password", async () => {
  const cases = { "127.0.0.2": true, "[::1]": true, "203.0.113.9": false };
  for (const [host, expected] of Object.entries(cases))
    equal(await isThisMachine(new URL(`http://${host}:4001`)), expected, host);
});
