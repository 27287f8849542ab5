// The administrator's confirmation that the clock is right. Registries whose clocks agree with this
// one take it over from its next reading.

import { earliestTimeMs, ok, timesAgree, trustedTime } from "@sampan/env";
import { actorOf, commitFailed, failed, reply, route } from "../../access/index.ts";
import { isoTime, runTransaction } from "../../base/index.ts";
import { dropUnconfirmed } from "./clocks.store.ts";

export const clocksRoutes = [
  route({
    operation: "sampanConfirmClock",
    method: "POST",
    path: "/api/v2.0/system/clock/confirm",
    access: { system: "configuration:update" },
    audit: "configuration",
    evenReadOnly: true,
    schema: {
      // A load balancer may pick the registry whose clock is wrong, so the caller states the time.
      body: {
        type: "object",
        required: ["time"],
        properties: { time: { type: "string", maxLength: 64 } },
      },
    },
    async handle({ env, store }, { body, identity }) {
      const givenMs = Date.parse(body.time);
      if (Number.isNaN(givenMs))
        return failed("bad-request", "time must have the form 2027-01-31T12:00:00Z");
      const nowMs = env.clock.now();
      if (nowMs < earliestTimeMs)
        return failed("conflict", `the registry's clock shows ${isoTime(nowMs)}; set it first`);
      if (!timesAgree(givenMs, nowMs)) {
        const times = `${isoTime(nowMs)}, not ${isoTime(givenMs)}`;
        return failed("conflict", `the registry's clock shows ${times}; correct the wrong clock`);
      }
      const dropped = await runTransaction<null, never>(store, async (transaction) => {
        await dropUnconfirmed(transaction);
        return ok(null);
      });
      if (!dropped.ok) return commitFailed(dropped.error);
      trustedTime(env.clock).confirm();
      env.log.info("the clock was confirmed", { actor: actorOf(identity) });
      return reply(200, null);
    },
  }),
];
