import assert from "node:assert/strict";
import test from "node:test";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withMeta } from "../../base/meta/testing/meta-world.ts";
import { readConfiguration } from "../../base/settings/system/configuration.store.ts";
import { createCurrentConfiguration } from "./current-configuration.ts";

test("a read that fails during a store outage is not cached", () =>
  withMeta({}, async ({ env, calm, read }) => {
    let isDown = true;
    let reads = 0;
    const store: Store = {
      transact: (body) => calm.transact(body),
      outlive: () => calm.outlive(),
      close: () => calm.close(),
      async snapshot() {
        reads += 1;
        if (isDown) throw new IoError("unavailable", "the cluster cannot be reached");
        return await calm.snapshot();
      },
    };
    const current = createCurrentConfiguration(env, { store });
    await assert.rejects(Promise.all([current.get(), current.get()]), { code: "unavailable" });
    assert.equal(reads, 1, "concurrent requests share one read");

    isDown = false;
    assert.deepEqual(await current.get(), await read(readConfiguration));
    await current.get();
    assert.equal(reads, 2, "a successful read is cached");
  }));
