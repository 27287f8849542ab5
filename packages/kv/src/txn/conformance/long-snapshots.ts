// Conformance cases for `LongSnapshots`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type LongSnapshots, type Store, snapshotAgeMsMax } from "../txn.ts";
import { commit, committed, contents, get, key, rejectsWith, scan } from "./text.ts";

export interface LongSnapshotSubject {
  readonly store: Store & LongSnapshots;
  /** Advances the store's clock by `ms`, and lets its timers run. */
  pass(ms: number): Promise<void>;
  /** Runs the store's periodic garbage collection until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

/** Like `WithStore`. */
export type WithLongSnapshots = (
  body: (subject: LongSnapshotSubject) => Promise<void>,
) => Promise<void>;

export function longSnapshotConformance(name: string, create: WithLongSnapshots): void {
  test(`${name}: a long snapshot stays complete for hours of garbage collection`, () =>
    create(async ({ store, pass, run }) => {
      const stop = new AbortController();
      const running = run(stop.signal);
      try {
        await commit(store, "a=1 b=1");
        const snapshot = await store.longSnapshot();
        for (let round = 2; round < 14; round += 1) {
          await commit(store, `a=${round} c=${round}`);
          committed(await store.transact(async (transaction) => transaction.delete(key("b"))));
          await pass(snapshotAgeMsMax);
        }
        assert.equal(await scan(snapshot, ".."), "a=1 b=1");
        assert.equal(await get(snapshot, "b"), "1");
        assert.equal(await contents(store), "a=13 c=13");
        snapshot.release();
        await commit(store, "a=14");
        await pass(2 * snapshotAgeMsMax);
        await rejectsWith("snapshot-too-old", store.snapshot(snapshot.startTs));
      } finally {
        stop.abort();
        await running;
      }
    }));

  test(`${name}: a long snapshot is closed by its release and with the store`, () =>
    create(async ({ store }) => {
      const released = await store.longSnapshot();
      released.release();
      released.release();
      await rejectsWith("closed", released.get(key("a")));
      await store.close();
      await rejectsWith("closed", store.longSnapshot());
    }));
}
