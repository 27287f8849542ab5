// A clone of the database must not delete its original's blobs, and a moved one deletes once it is confirmed.

import { deepEqual, equal, rejects } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Store } from "@sampan/kv/txn";
import { searchForOriginal } from "@sampan/registry";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { changeBlobOwnership, connect, readBlobOwnership } from "@sampan/registry/meta";
import { type ClaimOptions, claimBlobs, reclaimMs } from "./blob-claims.ts";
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
    ids,
    confirm: (store: Store) => connect(env, store),
    pass(ms: number): void {
      aheadMs += ms;
    },
    async startAt(database: string, store: Store, more: Partial<ClaimOptions> = {}) {
      const location = { ...sharedClaimant.location, store: database, ...more.location };
      const claimant = { ...sharedClaimant, location, ...more };
      const held = await claimBlobs(env, { store, blobs, claims }, claimant);
      if (!held.ok) throw new Error(held.error);
      const place = {
        host: "host",
        store: database,
        deployment: location.deployment,
        urls: [],
        externalUrl: null,
      };
      await searchForOriginal(env, store, { ...location, place });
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
  for (const ms of [0, 365 * 86_400_000, reclaimMs]) {
    pass(ms);
    equal(await staging.mayDelete(), false);
  }
  equal(await (await startAt("production", store)).mayDelete(), false);
});

test("a snapshot in another deployment deletes nothing of its stopped original", async (t) => {
  const { clone, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  const location = { ...sharedClaimant.location, deployment: ["staging"] };
  const staging = await startAt("db", await clone(store), { location });
  pass(reclaimMs);
  equal(await staging.mayDelete(), false);
  equal(await (await startAt("db", store)).mayDelete(), false);
});

test("a running original renews its claim before a confirmed clone may delete", async (t) => {
  const { clone, confirm, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  const production = await startAt("production", store);
  const cloned = await clone(store);
  const staging = await startAt("staging", cloned);
  await confirm(cloned);
  equal(await staging.mayDelete(), false);
  equal(await production.mayDelete(), false);
  pass(reclaimMs);
  deepEqual([await staging.mayDelete(), await production.mayDelete()], [false, false]);
});

test("a disconnected clone leaves the original its claim, also once it is connected", async (t) => {
  const { clone, confirm, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  const cloned = await clone(store);
  for (const isDisconnected of [true, false, true]) {
    equal(await (await startAt("db", cloned, { isDisconnected })).mayDelete(), false);
  }
  await confirm(cloned);
  const connected = await startAt("db", cloned);
  pass(reclaimMs);
  equal(await connected.mayDelete(), false);
  equal(await (await startAt("db", store)).mayDelete(), false);
});

test("a moved database deletes a minute after it is confirmed, also across a restart", async (t) => {
  const { confirm, ids, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("primary", store);
  const moved = await startAt("standby", store);
  await confirm(store);
  equal(await moved.mayDelete(), false);
  const restarted = await startAt("standby", store);
  equal(await restarted.mayDelete(), false);
  pass(reclaimMs);
  deepEqual([await restarted.mayDelete(), await moved.mayDelete(), ids.size], [true, true, 1]);
  equal((await readBlobOwnership(store)).left, undefined);
});

test("a registry at the old address ends the verdict at once", async (t) => {
  const { confirm, newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  const direct = await startAt("direct", store);
  const pooled = await startAt("pooler", store);
  equal(await direct.mayDelete(), true);
  equal(await pooled.mayDelete(), true);
  deepEqual(await confirm(store), { ok: true, value: { ended: "none" } });
  equal(await (await startAt("pooler", store)).mayDelete(), true);
  equal(await (await startAt("third", store)).mayDelete(), false);
});

test("a registry at the old address ends the verdict if it stops before its next check", async (t) => {
  const { clone, confirm, newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  const direct = await startAt("direct", store);
  const pooled = await startAt("pooler", store);
  await pooled.run(AbortSignal.abort());
  deepEqual(await confirm(await clone(store)), { ok: true, value: { ended: "found" } });
  await direct.run(AbortSignal.abort());
  equal(await pooled.mayDelete(), true);
  deepEqual(await confirm(store), { ok: true, value: { ended: "none" } });
});

test("a start that is refused does not mark the store", async (t) => {
  const { confirm, newStore, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  await rejects(startAt("pooler", store, { place: "s3://other/", isDisconnected: true }));
  deepEqual(await confirm(store), { ok: true, value: { ended: "none" } });
});

test("a claim that release 0.6.0 kept after a new address stays until the confirmation", async (t) => {
  const { confirm, ids, newStore, pass, startAt } = await databaseWorld(t);
  const store = await newStore();
  await startAt("db", store);
  ids.add("old");
  const { current } = await readBlobOwnership(store);
  await changeBlobOwnership(store, current?.id ?? null, ({ claims }) => ({
    claims: [...claims, "old"],
    current: current && { ...current, doubt: { claims: ["old"] } },
  }));
  const upgraded = await startAt("db", store);
  deepEqual([await upgraded.mayDelete(), ids.has("old")], [false, true]);
  await confirm(store);
  await upgraded.mayDelete();
  pass(reclaimMs);
  equal(await upgraded.mayDelete(), true);
});
