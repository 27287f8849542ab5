// When PD enables features. A request without `supportedFeatures` is that of an older store.

import assert from "node:assert/strict";
import { test } from "node:test";
import { supportedFeatures } from "../core/index.ts";
import { ErrorType } from "../proto/pdpb/header.ts";
import { PD } from "../proto/pdpb.ts";
import type { FeatureStatus } from "./features.ts";
import { type PdWorld, region, withPd } from "./testing/pd-world.ts";

const { PutStore, RaiseGeneration, StoreHeartbeat } = PD.methods;
const older: readonly string[] = [];

function register(world: PdWorld, id: bigint, supported: readonly string[]) {
  const store = { id, address: `store-${id}:20160` };
  return world.ask(PutStore, { store, supportedFeatures: supported });
}

function beat(world: PdWorld, storeId: bigint, supported: readonly string[]) {
  return world.ask(StoreHeartbeat, { stats: { storeId }, supportedFeatures: supported });
}

async function waitingFor({ pd }: PdWorld): Promise<readonly string[] | undefined> {
  const { body } = await pd.page({ method: "GET", path: "/pd/api/v1/features" });
  return (JSON.parse(body) as FeatureStatus[]).find(({ name }) => name === "merge")?.waitingFor;
}

test("each feature is enabled once all stores have it, and stays enabled", async () => {
  await withPd(async (world) => {
    assert.deepEqual(await waitingFor(world), ["the first store"]);
    await register(world, 1n, older);
    assert.deepEqual((await register(world, 2n, supportedFeatures)).enabledFeatures, []);
    assert.deepEqual(await waitingFor(world), ["store 1"]);
    assert.deepEqual((await register(world, 1n, ["merge", "later"])).enabledFeatures, ["merge"]);
    await world.losePower();
    assert.deepEqual((await beat(world, 2n, supportedFeatures)).enabledFeatures, ["merge"]);
    assert.equal(world.pd.isEnabled("stale-read"), false);
  });
});

test("a store that was rolled back loses its claim with its first call", async () => {
  await withPd(async (world) => {
    for (const id of [1n, 2n]) await register(world, id, older);
    await register(world, 1n, supportedFeatures);
    await world.ask(RaiseGeneration, { storeId: 1n });
    assert.deepEqual((await register(world, 2n, supportedFeatures)).enabledFeatures, []);
    assert.deepEqual(await waitingFor(world), ["store 1"]);
  });
});

test("a restarted PD must hear from every store again", async () => {
  await withPd(async (world) => {
    for (const id of [1n, 2n]) await register(world, id, older);
    await register(world, 1n, supportedFeatures);
    await world.losePower();
    assert.deepEqual((await register(world, 2n, supportedFeatures)).enabledFeatures, []);
    assert.deepEqual((await beat(world, 1n, supportedFeatures)).enabledFeatures, supportedFeatures);
  });
});

test("an older store holds features back until it is a tombstone", async () => {
  await withPd(async (world) => {
    await register(world, 1n, older);
    await register(world, 2n, supportedFeatures);
    const whole = {
      ...region(1, "", null, 1),
      peers: [{ id: 9, storeId: 2, role: "voter" as const }],
    };
    await world.pd.begin(whole, 2);
    await world.pd.report([whole], 2);
    await world.pd.page({ method: "DELETE", path: "/pd/api/v1/store/1" });
    assert.deepEqual((await beat(world, 2n, supportedFeatures)).enabledFeatures, []);
    const over = new AbortController();
    const running = world.pd.run(over.signal);
    await world.simulated.env.clock.sleep(2_000);
    over.abort();
    await running;
    assert.deepEqual((await beat(world, 2n, supportedFeatures)).enabledFeatures, supportedFeatures);
  });
});

test("an older store can neither start nor join once features are enabled", async () => {
  await withPd(async (world) => {
    await register(world, 1n, supportedFeatures);
    const tooOld = /store \d runs a release that is too old .* lacks the enabled features merge, /;
    await assert.rejects(world.ask(RaiseGeneration, { storeId: 1n }), tooOld);
    await assert.rejects(beat(world, 1n, older), tooOld);
    const { header } = await register(world, 2n, older);
    assert.equal(header?.error?.type, ErrorType.incompatibleVersion);
    assert.match(header?.error?.message ?? "", tooOld);
    assert.equal(await world.pd.addressOf(2), null);
  });
});
