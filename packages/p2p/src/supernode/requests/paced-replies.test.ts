import { equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { controlBytesMax } from "../../wire/framed-link.ts";
import { inlineBytesMax } from "../../wire/messages.ts";
import { PacedReplies } from "./paced-replies.ts";

test("a burst of responses never overfills a slow link, and fails on one that takes nothing", async (t) => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const replies = new PacedReplies(clock);
  let sent = 0;
  const link = {
    queuedBytes: 0,
    send() {
      link.queuedBytes += inlineBytesMax;
      ok(link.queuedBytes <= controlBytesMax);
      clock.timer(++sent * 100, () => {
        link.queuedBytes -= inlineBytesMax;
      });
    },
  };
  const reply = { type: "waits", request: 1 } as const;
  const burst = Array.from({ length: 64 }, () => replies.send(link, reply, t.signal));
  await world.drive(Promise.all(burst));
  equal(sent, 64);
  const stuck = { ...link, queuedBytes: controlBytesMax };
  await world.drive(rejects(replies.send(stuck, reply, t.signal), { code: "stalled" }));
});
