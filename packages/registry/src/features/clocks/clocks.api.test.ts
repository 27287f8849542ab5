import assert from "node:assert/strict";
import { mock } from "node:test";
import { newHistory, trustedTime } from "@sampan/env";
import { check } from "../../management/testing/api-world.ts";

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

check("a clock that is not set cannot be confirmed", async ({ env, call }) => {
  const now = mock.method(env.clock, "now", () => 100_000);
  const body = { time: new Date(env.clock.now()).toISOString() };
  const reply = await call("POST /api/v2.0/system/clock/confirm", { body });
  now.mock.restore();
  assert.equal(reply.status, 409);
  assert.match(reply.text, /shows 1970-.*set it first/);
  assert.deepEqual(trustedTime(env.clock).history().leaps, []);
});
