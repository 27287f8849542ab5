// The memory that a cached Raft log retains.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createMemoryEngine } from "../engine/memory.ts";
import { type AppliedState, origin } from "./group-records.ts";
import { LogStorage } from "./log-storage.ts";

test("a small entry does not retain the buffer that it arrived in", async () => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const state = { applied: origin as AppliedState, group: 1 };
  const storage = await LogStorage.open(createMemoryEngine(env, {}), state, () => null);
  const data = Buffer.alloc(8192, "abc").subarray(100, 200);
  const entry = { index: 2, term: 1, data, change: null };
  storage.written([entry], null);
  const cached = storage.entries(2, 3, Infinity);
  assert.deepEqual(cached, [entry]);
  assert.equal(cached?.[0]?.data.buffer.byteLength, 100);
});
