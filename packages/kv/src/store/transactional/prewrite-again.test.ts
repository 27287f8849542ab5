// A one-phase commit is retried after its response was lost, and must not conflict with its own
// commit. Like TiKV (`check_committed_record_on_err`), the store looks for that commit whichever
// protocol the retry uses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../../engine/memory.ts";
import { type Caller, createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

const key = Buffer.from("k");
const put = {
  mutations: [{ key, value: Buffer.from("v") }],
  primaryLock: key,
  startVersion: 20n,
  lockTtl: 100n,
};

async function commitThen(body: (call: Caller) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, {});
  const parts = { engine, placement: createClockwork(10n), regions: wholeRange };
  const call = createCaller(createScheduler(world.env, parts));
  await world.drive(
    (async () => {
      assert.notEqual((await call("prewrite", { ...put, tryOnePc: true })).onePcCommitTs, 0n);
      await body(call);
    })(),
  );
}

test("the region was split since, so that the client commits in two phases now", () =>
  commitThen(async (call) => {
    const { errors } = await call("prewrite", put);
    assert.deepEqual(
      errors.map(({ retryable }) => retryable),
      [],
    );
  }));

test("a client has since read at a far later timestamp", () =>
  commitThen(async (call) => {
    await call("get", { key, version: 2n ** 63n - 1n });
    const { errors } = await call("prewrite", { ...put, tryOnePc: true });
    assert.deepEqual(
      errors.map(({ retryable }) => retryable),
      [],
    );
  }));
