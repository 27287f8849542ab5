// A failed write may still be on disk, which is unknown until the engine is reopened.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine, type MemoryEngine } from "../../engine/memory.ts";
import { type Caller, createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

const key = Buffer.from("k");

async function withCommands(
  body: (parts: { readonly call: Caller; readonly engine: MemoryEngine }) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, {});
  const parts = { engine, placement: createClockwork(10n), regions: wholeRange };
  await world.drive(
    body({
      call: createCaller(createScheduler(world.env, parts)),
      engine,
    }),
  );
}

const put = {
  mutations: [{ key, value: Buffer.from("v") }],
  primaryLock: key,
  startVersion: 20n,
  lockTtl: 100n,
};

for (const way of [{ useAsyncCommit: true }, { useAsyncCommit: true, tryOnePc: true }]) {
  const name = "tryOnePc" in way ? "a commit in one phase" : "an asynchronous commit";

  test(`${name} that failed is not read past: it may have happened`, () =>
    withCommands(async ({ call, engine }) => {
      engine.failNextWrite("disk-full");
      await assert.rejects(call("prewrite", { ...put, ...way }), { code: "disk-full" });
      await assert.rejects(call("get", { key, version: 30n }), { code: "busy" });
      assert.equal((await call("get", { key, version: 15n })).notFound, true);
      assert.equal((await call("get", { key: Buffer.from("l"), version: 30n })).notFound, true);
    }));

  test(`${name} that was rejected blocks no read`, () =>
    withCommands(async ({ call, engine }) => {
      engine.failNextWrite("busy");
      await assert.rejects(call("prewrite", { ...put, ...way }), { code: "busy" });
      assert.equal((await call("get", { key, version: 30n })).notFound, true);
    }));
}

test("after a failed write, all later writes are rejected", () =>
  withCommands(async ({ call, engine }) => {
    engine.failNextWrite("io");
    await assert.rejects(call("prewrite", put), { code: "io" });
    await assert.rejects(call("prewrite", put), { code: "busy", message: /restarted/ });
  }));
