import assert from "node:assert/strict";
import { test } from "node:test";
import { composeTimestamp } from "../../core/index.ts";
import { call, contextOf, withStore } from "../testing/store-world.ts";
import type { ResolveLocks } from "./abandoned-locks.ts";

test("an abandoned lock is resolved although a thousand live locks come before it", () => {
  const now = composeTimestamp(3_600_000, 0);
  return withStore({ timestamp: () => now }, async ({ regions, store, world }) => {
    const context = contextOf(regions()[0] ?? assert.fail(), "v1");
    const lock = async (startVersion: bigint, keys: readonly string[]) => {
      const mutations = keys.map((key) => ({ key: Buffer.from(key), value: Buffer.from("v") }));
      const request = { context, mutations, primaryLock: mutations[0]?.key, startVersion };
      assert.deepEqual(
        (await call(store, "KvPrewrite", { ...request, lockTtl: 3_000n })).errors,
        [],
      );
    };
    await lock(10n, ["z"]);
    await lock(
      now - 1n,
      Array.from({ length: 1_100 }, (_, at) => `live-${at}`),
    );
    const resolved = new Set<string>();
    const resolve: ResolveLocks = async (locks) => {
      for (const { key = [] } of locks) resolved.add(Buffer.from(key).toString());
      return true;
    };
    const stop = new AbortController();
    const running = store.run(stop.signal, resolve, 0);
    await world.env.clock.sleep(9_000);
    stop.abort();
    await running;
    assert.deepEqual([...resolved], ["z"]);
  });
});
