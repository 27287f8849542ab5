import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { ReportQueue, repeatsPerSecond } from "./report-queue.ts";

test("a new stream repeats each region once at a limited pace, and changes go first", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const queue = new ReportQueue<string>(clock);
  const count = 5 * repeatsPerSecond;
  const read = async (into: string[]) => {
    for await (const report of queue.stream()) into.push(report);
  };
  const play = async () => {
    const [first, second]: [string[], string[]] = [[], []];
    for (let id = 0; id < count; id++) queue.set(id, `${id}`);
    const reading = read(first);
    await clock.sleep(1);
    assert.equal(first.length, count);
    void read(second);
    await reading;
    await clock.sleep(1_500);
    assert.equal(second.length, 2 * repeatsPerSecond);
    queue.set(count, "outdated");
    queue.set(count, "changed");
    queue.delete(0);
    await clock.sleep(1);
    assert.equal(second.at(-1), "changed");
    await clock.sleep(600_000);
    assert.deepEqual(second.sort(), [...first.slice(1), "changed"].sort());
  };
  await world.drive(play());
});
