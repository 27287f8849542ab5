// Counts the round trips of an idle registry to a store that sends concurrent reads together.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { createMemoryBlobs } from "./base/blobs/memory.ts";
import { overriding } from "./base/blobs/overriding.ts";
import { setSchedule } from "./base/jobs/schedules.ts";
import { value, withMeta } from "./base/meta/testing/meta-world.ts";
import { createRegistry } from "./registry.ts";

const tripMs = 20;

/** A read takes `tripMs`, and shares its round trip with the others that begin at the same moment. */
function distant(clock: Clock, store: Store, trips: Set<number>): Store {
  async function trip<T>(read: () => Promise<T>): Promise<T> {
    trips.add(clock.monotonic());
    return (await Promise.all([read(), clock.sleep(tripMs)]))[0];
  }
  const readsOf = (reader: Reader): Omit<Reader, "startTs"> => ({
    get: (key) => trip(() => reader.get(key)),
    getMany: async (keys) => (keys.length === 0 ? [] : trip(() => reader.getMany(keys))),
    scan: (...what) => trip(() => reader.scan(...what)),
  });
  return overriding(store, {
    async snapshot(at) {
      const snapshot = await store.snapshot(at);
      return overriding(snapshot, readsOf(snapshot));
    },
    transact: (body) => store.transact((inner) => body(overriding(inner, readsOf(inner)))),
  });
}

test("the loops of an idle registry with a schedule share their round trips", () =>
  withMeta({}, async ({ env, calm }) => {
    const { clock } = env;
    const yearly = { type: "Custom", cron: "0 0 0 1 7 *", kind: "none", parameters: {} };
    const by = { actor: "tester", nowMs: clock.now() };
    value(await setSchedule(calm, { vendor: { type: "TEST", id: 1 }, ...yearly, ...by }));
    const trips = new Set<number>();
    const registry = createRegistry(
      env,
      { store: distant(clock, calm, trips), blobs: createMemoryBlobs(env) },
      {
        version: "1",
        externalUrl: null,
        auth: "none",
        uploadExpiryMs: 60_000,
        graceMs: 60_000,
        instance: "test",
        hashWorkers: 0,
      },
    );
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const running = registry.run(stop.signal);
    await clock.sleep(10_000);
    trips.clear();
    await clock.sleep(20_000);
    const perSecond = trips.size / 20;
    stop.abort();
    await running;
    await registry.close();
    assert.ok(perSecond >= 4 && perSecond <= 7, `${perSecond} round trips a second`);
  }));
