// A broken stream may still be read long after its replacement was opened.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Subscription } from "./subscription.ts";

test("a replaced listener takes no items from its successor", async () => {
  const subscription = new Subscription<string>();
  const old = subscription.listen()[Symbol.asyncIterator]();
  subscription.push("first");
  assert.equal((await old.next()).value, "first");
  const heard = subscription.listen()[Symbol.asyncIterator]().next();
  const ended = old.next();
  subscription.push("second");
  assert.equal((await ended).done, true);
  assert.equal((await heard).value, "second");
});
