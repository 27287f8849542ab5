// The collector's round trips, as virtual time: each request to the store takes 2 ms, and to S3 30 ms.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Reader, Store } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { createMemoryBlobs } from "../../base/blobs/memory.ts";
import { overriding } from "../../base/blobs/overriding.ts";
import { repository, uploadBlobs } from "../../base/meta/testing/meta-world.ts";
import { install } from "../../operation/startup/installation.store.ts";
import { createCollector, graceMsMin } from "./collect.job.ts";

const storeMs = 2;
const s3Ms = 30;

function distantStore(clock: Clock, store: Store): Store {
  const later = <Value>(work: () => Promise<Value>): Promise<Value> =>
    clock.sleep(storeMs).then(work);
  const distant = <Kind extends Reader>(reader: Kind): Kind => {
    const reads: Partial<Reader> = {
      get: (key) => later(() => reader.get(key)),
      getMany: (keys) => later(() => reader.getMany(keys)),
      scan: (range, options) => later(() => reader.scan(range, options)),
    };
    return overriding(reader, reads as Partial<Kind>);
  };
  return overriding(store, {
    snapshot: (at) => later(() => store.snapshot(at)).then(distant),
    transact: (body) =>
      later(() => store.transact((each) => body(distant(each)))).finally(() =>
        clock.sleep(storeMs),
      ),
  });
}

test("over 300 blobs a second are marked and deleted although both stores are distant", async () => {
  const world = createSimulatedWorld(1);
  const run = async (): Promise<void> => {
    const { env } = world;
    const { clock } = env;
    const store = await openTestStore(env, { engine: createMemoryEngine(env, {}) });
    await install(store, { adminPasswordHash: "none", nowMs: clock.now() });
    const count = 256;
    const digests = Array.from({ length: count }, (_, index) =>
      computeDigest(Buffer.from(`${index}`)),
    );
    await uploadBlobs(store, repository("library/app"), digests);
    let deleted = 0;
    const blobs = overriding(createMemoryBlobs(env), {
      async deleteAll(locations) {
        await clock.sleep(s3Ms);
        deleted += locations.length;
      },
    });
    const deps = { store: distantStore(clock, store), blobs };
    const collector = createCollector(env, deps, { graceMs: graceMsMin });
    const { signal } = new AbortController();
    let busyMs = 0;
    for (let step = 0; step < 4 && deleted < count; step += 1) {
      await clock.sleep(3 * graceMsMin);
      const startMs = clock.monotonic();
      while (await collector.round(signal));
      busyMs += clock.monotonic() - startMs;
    }
    assert.equal(deleted, count);
    assert.ok((count * 1_000) / busyMs > 300, `${count} blobs took ${busyMs} ms`);
    await store.close();
  };
  await world.drive(run());
});
