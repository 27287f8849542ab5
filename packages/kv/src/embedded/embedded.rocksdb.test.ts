// Runs the transaction conformance suite on RocksDB, with a real clock that can be advanced.

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Clock, Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { dataRange } from "../core/index.ts";
import { openRocksEngine } from "../engine/rocksdb.ts";
import { storeConformance } from "../txn/conformance.ts";
import type { Snapshot } from "../txn/txn.ts";
import { openEmbeddedStore } from "./embedded.ts";

const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

storeConformance("embedded store on RocksDB", async (body) => {
  const directory = await mkdtemp(join(tmpdir(), "embedded-"));
  const { env, pass } = movableTime(real);
  const engine = await openRocksEngine(env, { directory });
  try {
    const store = await openEmbeddedStore(env, { engine }, {});
    await body({ store, pass });
    await store.close();
  } finally {
    await engine.close();
    await rm(directory, { recursive: true });
  }
});

test("a long snapshot's scans do not fill the block cache; an ordinary one's do", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "embedded-"));
  t.after(() => rm(directory, { recursive: true }));
  const keyOf = (index: number): Buffer => Buffer.from(String(index).padStart(100, "0"));
  const entries = Array.from({ length: 1_000 }, (_, index) => ({
    key: Buffer.concat([keyOf(index), Buffer.alloc(200)]),
    value: Buffer.alloc(1_000, index),
  }));
  const warmEngine = await openRocksEngine(real, { directory });
  const warm = await openEmbeddedStore(real, { engine: warmEngine }, {});
  await warm.transact(async (transaction) => {
    for (const { key, value } of entries) transaction.put(key, value);
  });
  await warm.close();
  await warmEngine.close();

  const engine = await openRocksEngine(real, { directory });
  const store = await openEmbeddedStore(real, { engine }, {});
  const scanAll = async (snapshot: Snapshot): Promise<void> => {
    const all = { start: keyOf(0), end: null };
    const limit = entries.length;
    assert.deepEqual(await snapshot.scan(all, { limit }), entries);
    assert.deepEqual(await snapshot.scan(all, { limit, reverse: true }), entries.toReversed());
    snapshot.release();
  };
  // A read is synchronous only if its block is cached.
  const isCached = (index: number): Promise<boolean[]> =>
    Promise.all(
      (["write", "default"] as const).map(async (family) => {
        const row = engine.first(family, dataRange(keyOf(index), null), null);
        assert.notEqual(await row, null);
        return !(row instanceof Promise);
      }),
    );
  try {
    await scanAll(await store.longSnapshot());
    assert.deepEqual(await isCached(300), [false, false]);
    await scanAll(await store.snapshot());
    assert.deepEqual(await isCached(700), [true, true]);
  } finally {
    await store.close();
    await engine.close();
  }
});

/** Both clocks run normally, and `pass` advances them further. */
function movableTime(base: Env): { readonly env: Env; pass(ms: number): Promise<void> } {
  let movedMs = 0;
  const clock: Clock = {
    now: () => base.clock.now() + Math.floor(movedMs),
    monotonic: () => base.clock.monotonic() + movedMs,
    sleep: (ms, signal) => base.clock.sleep(ms, signal),
    timer: (ms, fire) => base.clock.timer(ms, fire),
  };
  const pass = async (ms: number): Promise<void> => {
    movedMs += ms;
  };
  return { env: { ...base, clock }, pass };
}
