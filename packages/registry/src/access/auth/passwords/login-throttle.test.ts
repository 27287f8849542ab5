// Tests the login throttle with more guesses than it can delay.

import assert from "node:assert/strict";
import test from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  accountGuessesFree,
  createLoginThrottle,
  delayedMax,
  delayMsMax,
} from "./login-throttle.ts";

test("a flood of logins on one account delays a few and rejects the rest at no cost to budgets", async () => {
  const world = createSimulatedWorld(1);
  await world.drive(
    (async () => {
      const throttle = createLoginThrottle(world.env);
      const enter = (n: number) => throttle.enter(`client ${n}`, "admin");
      for (let n = 0; n < accountGuessesFree; n += 1) assert.ok(enter(n).ok);
      const storm = Array.from({ length: 1_000 }, (_, n) => {
        const entered = enter(n);
        return entered.ok ? entered.value.delay() : null;
      });
      const delayed = storm.filter((delay) => delay !== null);
      assert.equal(delayed.length, delayedMax);
      const other = throttle.enter("client 1", "ann");
      assert.ok(other.ok, "another account is not delayed");
      const refused = enter(1_000);
      assert.ok(!refused.ok && refused.error.waitMs <= delayMsMax);
      assert.equal(throttle.waitMs("a new client", "admin"), delayMsMax);
      await Promise.all(delayed);
      assert.ok(enter(1_000).ok);
    })(),
  );
});

test("guesses from ever new addresses are limited even if none of them can be checked", async () => {
  const world = createSimulatedWorld(1);
  const throttle = createLoginThrottle(world.env);
  const delays = Array.from({ length: 1_000 }).flatMap((_, n) => {
    const entered = throttle.enter(`client ${n}`, "admin");
    if (!entered.ok) return [];
    entered.value.withdraw();
    return [entered.value.delay()];
  });
  assert.equal(delays.length, accountGuessesFree + delayedMax);
  await world.drive(Promise.all(delays));
});
