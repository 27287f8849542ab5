import { equal, fail, rejects } from "node:assert/strict";
import { test } from "node:test";
import { eventually, waitFor } from "./wait.ts";

test("waitFor returns the first result other than false, null and undefined", async () => {
  const results = [false, null, undefined, 0, 1];
  equal(await waitFor("a number", () => results.shift()), 0);
});

test("a timeout shows the description and the last value or error", async () => {
  await rejects(
    waitFor("the job", () => ({ left: 3 }), { timeoutMs: 0, until: ({ left }) => left === 0 }),
    { message: "timed out after 0 s waiting for the job; last value: { left: 3 }" },
  );
  await rejects(
    eventually("the job", () => fail("refused"), { timeoutMs: 0 }),
    /waiting for the job; last error: refused$/,
  );
});

test("an error ends waitFor, but eventually tries again", async () => {
  let calls = 0;
  const probe = () => (++calls < 3 ? fail("refused") : calls);
  await rejects(waitFor("the third call", probe), { message: "refused" });
  equal(await eventually("the third call", probe), 3);
});
