import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createGather, failingGraceMs, graceMs } from "./supernode-reads.ts";

function setUp() {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const delaysMs: Record<string, number> = { a: 0, b: 0 };
  const gather = createGather(clock, ["a", "b"], async (url) => {
    const delayMs = delaysMs[url] ?? 0;
    if (delayMs > 0) await clock.sleep(delayMs);
    return url;
  });
  /** Returns the reports or errors, and the simulated time that they took. */
  const read = async (options: { hasOwn?: boolean; timeoutMs?: number } = {}) => {
    const startMs = clock.monotonic();
    const results = await gather({ hasOwn: false, ...options });
    const texts = results.map(({ result }) => (result.ok ? result.value : result.error));
    return [...texts, Math.round(clock.monotonic() - startMs)];
  };
  return { world, clock, delaysMs, read };
}

test("a hung supernode delays the others once, and then hardly at all", async () => {
  const { world, clock, delaysMs, read } = setUp();
  const run = async () => {
    delaysMs["b"] = 20_000;
    deepEqual(await read(), ["a", "it has not responded yet", graceMs]);
    deepEqual(await read(), ["a", "it has not responded yet", failingGraceMs]);
    await clock.sleep(5_000);
    deepEqual(await read(), ["a", "no response within 5 s", failingGraceMs]);
    delaysMs["b"] = 0;
    await clock.sleep(60_000);
    deepEqual(await read(), ["a", "b", 0]);
  };
  await world.drive(run());
});

test("a busy supernode's recent report stands in for a late one", async () => {
  const { world, clock, delaysMs, read } = setUp();
  const run = async () => {
    await read();
    delaysMs["b"] = 3_000;
    await clock.sleep(2_000);
    deepEqual(await read({ hasOwn: true }), ["a", "b", graceMs]);
  };
  await world.drive(run());
});

test("slow supernodes are awaited if none is faster, or if the caller sets a timeout", async () => {
  const { world, clock, delaysMs, read } = setUp();
  const run = async () => {
    Object.assign(delaysMs, { a: 3_000, b: 4_000 });
    deepEqual(await read(), ["a", "b", 4_000]);
    await clock.sleep(60_000);
    delaysMs["a"] = 0;
    equal((await read({ hasOwn: true, timeoutMs: 4_500 }))[1], "b");
  };
  await world.drive(run());
});
