import { equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { controlBytesMax } from "../../wire/framed-link.ts";
import { inlineBytesMax } from "../../wire/messages.ts";
import { PacedReplies, waitingBytesMax } from "./paced-replies.ts";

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

test("the responses that wait for all links have one limit, which spares a link with room", async (t) => {
  const world = createSimulatedWorld(1);
  const replies = new PacedReplies(world.env.clock);
  const reply = { type: "file-found", content: new Uint8Array(waitingBytesMax / 64) } as never;
  let sent = 0;
  const linkWith = (queuedBytes: number) => ({ queuedBytes, send: () => void sent++ });
  for (const round of [1, 2]) {
    const slow = Array.from({ length: 64 }, () => linkWith(controlBytesMax));
    const waiting = slow.map((link) => replies.send(link, reply, t.signal));
    await rejects(replies.send(linkWith(controlBytesMax), reply, t.signal), /too many responses/);
    await replies.send(linkWith(0), reply, t.signal);
    for (const link of slow) link.queuedBytes = 0;
    await world.drive(Promise.all(waiting));
    equal(sent, round * 65);
  }
});
