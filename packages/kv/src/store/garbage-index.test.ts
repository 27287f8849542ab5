import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../engine/memory.ts";
import { GarbageIndex, never } from "./garbage-index.ts";

test("keys are pending until their sweep has ended, and again after a write", async () => {
  const world = createSimulatedWorld(1);
  const index = new GarbageIndex();
  const pending = () => {
    const range = index.firstPending({ lower: Buffer.from("zb"), upper: Buffer.from("zy") });
    return range && `${range.lower}-${range.upper}`;
  };
  const seen: (string | null)[] = [];
  const { signal } = new AbortController();
  await world.drive(
    index.sweep({ engine: createMemoryEngine(world.env, {}), now: 5n, signal }, async () => {
      seen.push(pending());
      return { due: never, rest: seen.length === 1 ? Buffer.from("zm") : null, isEmpty: false };
    }),
  );
  assert.deepEqual([...seen, pending()], ["zb-zy", "zm-zy", null]);
  index.note(Buffer.from("zc"), 6n);
  assert.equal(pending(), "zb-zm");
});
