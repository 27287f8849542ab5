import assert from "node:assert/strict";
import { mock } from "node:test";
import { leapHoldMs, newHistory, trustedTime } from "@sampan/env";
import { check } from "../../access/api/testing/api-world.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { readClocks } from "./clocks.store.ts";
import { SharedHistory } from "./shared-history.ts";

check("only a confirmation of the registry's own time ends a leap", async ({ env, call }) => {
  const monthAgoMs = env.clock.now() - 30 * 86_400_000;
  trustedTime(env.clock).resume(newHistory(monthAgoMs));
  const attempts = [
    ["soon", 400],
    [new Date(monthAgoMs).toISOString(), 409],
    [new Date(env.clock.now()).toISOString(), 200],
  ] as const;
  for (const [time, status] of attempts) {
    const reply = await call("POST /api/v2.0/system/clock/confirm", { body: { time } });
    assert.equal(reply.status, status);
    const { text } = await call("GET /api/v2.0/system/health?refresh=true");
    assert.equal(text.includes("sampan clock confirm"), status !== 200);
  }
});

check(
  "a large leap is reported and ages nothing after a day, until it is confirmed",
  async ({ env, store, call }) => {
    const time = trustedTime(env.clock);
    const shared = new SharedHistory(env.clock, { instance: "a", name: "a" });
    const byMs = 30 * 86_400_000;
    const toMs = env.clock.now() - leapHoldMs;
    time.amend({ leaps: [{ toMs, byMs, heldMs: leapHoldMs, isAtStart: true }] });
    await shared.saveIfDue(store);
    async function observe() {
      await shared.read(store);
      const { text } = await call("GET /api/v2.0/system/health?refresh=true");
      const { corrections } = await withSnapshot(store, readClocks);
      return [
        time.ageOf(toMs - byMs) > byMs,
        text.includes("sampan clock confirm"),
        corrections.length,
      ];
    }
    assert.deepEqual(await observe(), [false, true, 1]);
    const body = { time: new Date(env.clock.now()).toISOString() };
    assert.equal((await call("POST /api/v2.0/system/clock/confirm", { body })).status, 200);
    assert.deepEqual(await observe(), [true, false, 0]);
  },
);

check("a clock that is not set cannot be confirmed", async ({ env, call }) => {
  const now = mock.method(env.clock, "now", () => 100_000);
  const body = { time: new Date(env.clock.now()).toISOString() };
  const reply = await call("POST /api/v2.0/system/clock/confirm", { body });
  now.mock.restore();
  assert.equal(reply.status, 409);
  assert.match(reply.text, /shows 1970-.*set it first/);
  assert.deepEqual(trustedTime(env.clock).history().leaps, []);
});
