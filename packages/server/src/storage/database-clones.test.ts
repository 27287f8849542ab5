// A clone of the database must not delete its original's blobs, and a moved database must go on deleting.

import { deepEqual, equal } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { readBlobOwnership } from "@sampan/registry/meta";
import { doubtMs, doubtMsMax, reclaimMs } from "./blob-claims.core.ts";
import { type ClaimOptions, claimBlobs } from "./blob-claims.ts";
import { createWorld, sharedClaimant } from "./testing/claim-world.ts";

async function databaseWorld(t: TestContext) {
  const world = await createWorld(t);
  let aheadMs = 0;
  const { clock } = world.env;
  const later = Object.assign(Object.create(clock), { now: () => clock.now() + aheadMs });
  const env = { ...world.env, clock: later };
  const ids = new Set<string>();
  const claims = {
    list: async () => [...ids],
    add: async (id: string) => void ids.add(id),
    remove: async (id: string) => void ids.delete(id),
  };
  const blobs = createMemoryBlobs(env);
  return {
    ...world,
    pass(ms: number): void {
      aheadMs += ms;
    },
    async startAt(database: string, store: Store, more: Partial<ClaimOptions> = {}) {
      const claimant = { ...sharedClaimant, database, ...more };
      const held = await claimBlobs(env, { store, blobs, claims }, claimant);
      if (!held.ok) throw new Error(held.error);
      return held.value;
    },
  };
}

test("a physical clone deletes nothing, and its stopped original starts again", async (t) => {
  const { clone, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("production", store);
  const cloned = await clone(store);
  equal(await (await startAt("staging", cloned)).mayDelete(), false);
  const staging = await startAt("staging", cloned);
  equal(await staging.mayDelete(), false, "also after a restart");
  equal(await (await startAt("production", store)).mayDelete(), false);
  for (const ms of [doubtMs, reclaimMs]) {
    pass(ms);
    equal(await staging.mayDelete(), false);
  }
});

test("a running original renews its claim before a physical clone may delete", async (t) => {
  const { clone, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  const production = await startAt("production", store);
  const staging = await startAt("staging", await clone(store));
  pass(doubtMs);
  equal(await staging.mayDelete(), false);
  equal(await production.mayDelete(), false);
  pass(reclaimMs);
  equal(await staging.mayDelete(), false);
});

test("a disconnected clone at the same address leaves the original its claim", async (t) => {
  const { clone, newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  const cloned = await clone(store);
  for (const isCopy of [true, false, true]) {
    equal(await (await startAt("db", cloned, { isCopy })).mayDelete(), false);
  }
  equal(await (await startAt("db", store)).isContested(), true);
});

test("a database at a new address deletes again without a person", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("primary", store);
  const moved = await startAt("standby", store);
  deepEqual(
    [await moved.mayDelete(), await moved.isContested(), moved.takeOverCode()],
    [false, false, null],
  );
  pass(doubtMs);
  equal(await moved.mayDelete(), false);
  pass(reclaimMs);
  equal(await moved.mayDelete(), true);
  equal((await readBlobOwnership(store)).current?.doubt, undefined, "the hold ends with it");
  equal(await (await startAt("standby", store)).mayDelete(), true);
});

test("a registry at the old address ends the doubt at once", async (t) => {
  const { newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  const direct = await startAt("direct", store);
  const pooled = await startAt("pooler", store);
  equal(await direct.mayDelete(), true);
  equal(await pooled.mayDelete(), true);
  equal(await (await startAt("pooler", store)).mayDelete(), true);
  equal(await (await startAt("third", store)).mayDelete(), false);
});

test("the first start after a release that recorded no address has no doubt", async (t) => {
  const { newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store, { database: undefined });
  equal(await (await startAt("db", store)).mayDelete(), true);
});

test("an address that changes at every start does not stop deletions for ever", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  let held = await startAt("first", store);
  for (let passedMs = 0; passedMs < doubtMsMax; passedMs += doubtMs / 2) {
    held = await startAt(`tunnel-${passedMs}`, store);
    pass(doubtMs / 2);
    equal(await held.mayDelete(), false);
  }
  pass(reclaimMs);
  equal(await held.mayDelete(), true);
});

test("a clock that was a year ahead does not stop deletions for a year", async (t) => {
  const { newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  const yearMs = 365 * 86_400_000;
  await startAt("primary", store);
  pass(yearMs);
  const moved = await startAt("standby", store);
  // The clock is corrected once in each of the two waits.
  for (const ms of [-yearMs, yearMs, -yearMs]) {
    pass(ms);
    equal(await moved.mayDelete(), false);
  }
  pass(reclaimMs);
  equal(await moved.mayDelete(), true);
});
