import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { withLastAddress } from "./last-address.ts";

test("a store's last address is used only while PD fails or is silent", async () => {
  const world = createSimulatedWorld(1);
  const fail = () => Promise.reject(new Error("no PD"));
  let answer: () => Promise<string | null> = fail;
  const addressOf = withLastAddress(world.env.clock, () => answer());
  await assert.rejects(addressOf(1), /no PD/);
  for (const [next, expected] of [
    [async () => "old:1", "old:1"],
    [fail, "old:1"],
    [async () => "new:1", "new:1"],
    [() => new Promise<never>(() => undefined), "new:1"],
    [async () => null, null],
  ] as const) {
    answer = next;
    assert.equal(await world.drive(addressOf(1)), expected);
  }
});
