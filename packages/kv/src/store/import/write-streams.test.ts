import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { WriteStreams } from "./write-streams.ts";

test("a stream beyond the limit is refused, and an idle one loses its place", async () => {
  const world = createSimulatedWorld(1);
  const streams = new WriteStreams(world.env.clock, 2 ** 20);
  const idle = new AbortController();
  const { signal } = idle;
  const outbox = { unsentBytes: () => 0, reset: () => idle.abort() };
  const untilReset = () => new Promise((resolve) => signal.addEventListener("abort", resolve));
  const first = streams.run(new PassThrough(), { signal, outbox }, untilReset);
  const next = () => streams.run(new PassThrough(), new AbortController(), async () => "served");
  await assert.rejects(next(), { status: "unavailable" });
  assert.equal(signal.aborted, false);
  await world.drive(world.env.clock.sleep(31_000));
  await assert.rejects(next(), { status: "unavailable" });
  await first;
  assert.equal(await next(), "served");
});
