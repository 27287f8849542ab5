import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { err, ok } from "@sampan/env";
import { type ApiRequest, type Context, withDeps } from "../../access/api/route.ts";
import { type AuthWorld, withAuth } from "../../access/auth/testing/auth-world.ts";
import { setHold } from "../../base/meta/testing/holds.ts";
import { cacheStoreReads, storeRoutes } from "./store.api.ts";
import type { StoreSource } from "./store-source.ts";

/** Stands in for a PD of release 0.5.0 that has only store 4, and records the calls that reach it. */
function createPd(): { readonly calls: string[]; readonly source: StoreSource } {
  const calls: string[] = [];
  const change = (name: string) => async (storeId: number, isOn: boolean) => {
    calls.push(`${name} ${storeId} ${isOn}`);
    return storeId === 4 ? ok(null) : err({ kind: "not-found", message: "no such store" } as const);
  };
  const unsupported = async () => {
    calls.push("read");
    return err({ kind: "unsupported", message: "PD is too old" } as const);
  };
  const source: StoreSource = {
    sites: async () => err({ kind: "unavailable", message: "PD is down" }),
    moves: unsupported,
    heatMap: unsupported,
    restoreTimes: unsupported,
    setEvicted: change("evicted"),
    setRemoving: change("removing"),
  };
  return { calls, source };
}

function callerOf({ env, store }: AuthWorld, source: StoreSource | undefined) {
  const routes = withDeps({ store: source && cacheStoreReads(env.clock, source) }, storeRoutes);
  return async (operation: string, request: Partial<ApiRequest> = { params: { store: 4 } }) => {
    const route = routes.find((each) => each.operation === `sampan${operation}`);
    return await route?.handle({ env, store } as Context, request as ApiRequest);
  };
}

const changes = ["EvictKvStore", "UnevictKvStore", "RemoveKvStore", "KeepKvStore"];

test("a store can be drained and kept, except from a copy of the registry", () =>
  withAuth(async (world) => {
    const { calls, source } = createPd();
    const call = callerOf(world, source);
    for (const operation of changes) equal((await call(operation))?.status, 200);
    const sent = ["evicted 4 true", "evicted 4 false", "removing 4 true", "removing 4 false"];
    deepEqual(calls.splice(0), sent);

    await setHold(world.store, "disconnected", 0);
    for (const operation of changes) {
      const refusal = await call(operation);
      equal(refusal?.status, 412);
      match(JSON.stringify(refusal?.body), /marked as a copy/);
    }
    deepEqual(calls, []);
  }));

test("the status tells an old PD from one that is down, an unknown store and no cluster", () =>
  withAuth(async (world) => {
    const call = callerOf(world, createPd().source);
    equal((await call("GetKvMoves"))?.status, 412);
    equal((await call("ListKvSites"))?.status, 503);
    equal((await call("RemoveKvStore", { params: { store: 5 } }))?.status, 404);
    const embedded = callerOf(world, undefined);
    deepEqual(await embedded("ListKvSites"), { status: 200, body: [] });
    equal((await embedded("EvictKvStore"))?.status, 404);
  }));

test("open pages share one read of each heat map", () =>
  withAuth(async (world) => {
    const { calls, source } = createPd();
    const call = callerOf(world, source);
    const figures = ["reads", "reads", "writes", "reads"];
    await Promise.all(
      figures.map((figure) => call("GetKvHeatMap", { query: { figure, span: "hour" } })),
    );
    equal(calls.length, 2);
  }));
