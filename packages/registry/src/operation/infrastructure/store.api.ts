// A key-value cluster's sites, moves, traffic and backups, and the draining of its stores.

import { type Clock, err, type Result } from "@sampan/env";
import { type ApiReply, type Context, failed, read, reply, route } from "../../access/index.ts";
import {
  arrayOf,
  heatFigures,
  heatSpans,
  kvHeatMapSchema,
  kvMovesSchema,
  kvRestoreTimesSchema,
  kvSiteSchema,
  readCopy,
} from "../../base/index.ts";
import { cacheReports } from "./report-cache.ts";
import type { StoreFailure, StoreResult, StoreSource } from "./store-source.ts";

export interface StoreDeps {
  /** Undefined unless the metadata store is a cluster. */
  readonly store: StoreSource | undefined;
}

const path = "/api/v2.0/system/kv";
/** Only administrators have these permissions; they cannot be granted to robots. */
const access = { system: "configuration:read" } as const;
const change = {
  access: { system: "configuration:update" },
  audit: "configuration",
  schema: {
    params: {
      type: "object",
      required: ["store"],
      properties: { store: { type: "integer", minimum: 1, maximum: Number.MAX_SAFE_INTEGER } },
    },
  },
} as const;
const heatQuery = {
  type: "object",
  required: ["figure", "span"],
  properties: {
    figure: { type: "string", enum: heatFigures, default: "written_bytes" },
    span: { type: "string", enum: heatSpans, default: "hour" },
  },
} as const;

export const storeRoutes = [
  route({
    operation: "sampanListKvSites",
    method: "GET",
    path: `${path}/sites`,
    access,
    schema: { reply: arrayOf(kvSiteSchema) },
    handle: async (_context, _request, { store }: StoreDeps) =>
      store === undefined ? reply(200, []) : replyOf(await store.sites()),
  }),
  route({
    operation: "sampanGetKvMoves",
    method: "GET",
    path: `${path}/moves`,
    access,
    schema: { reply: kvMovesSchema },
    handle: async (_context, _request, { store }: StoreDeps) => replyOf(await store?.moves()),
  }),
  route({
    operation: "sampanGetKvHeatMap",
    method: "GET",
    path: `${path}/heat-map`,
    access,
    schema: { query: heatQuery, reply: kvHeatMapSchema },
    handle: async (_context, { query }, { store }: StoreDeps) =>
      replyOf(await store?.heatMap(query.figure, query.span)),
  }),
  route({
    operation: "sampanGetKvRestoreTimes",
    method: "GET",
    path: `${path}/restore-times`,
    access,
    schema: { reply: kvRestoreTimesSchema },
    handle: async (_context, _request, { store }: StoreDeps) =>
      replyOf(await store?.restoreTimes()),
  }),
  // A read-only registry allows the changes that delete nothing, since it is often under maintenance.
  route({
    ...change,
    operation: "sampanEvictKvStore",
    method: "PUT",
    path: `${path}/stores/:store/eviction`,
    evenReadOnly: true,
    handle: (context, { params }, { store }: StoreDeps) =>
      changeStore(context, () => store?.setEvicted(params.store, true)),
  }),
  route({
    ...change,
    operation: "sampanUnevictKvStore",
    method: "DELETE",
    path: `${path}/stores/:store/eviction`,
    evenReadOnly: true,
    handle: (context, { params }, { store }: StoreDeps) =>
      changeStore(context, () => store?.setEvicted(params.store, false)),
  }),
  route({
    ...change,
    operation: "sampanRemoveKvStore",
    method: "PUT",
    path: `${path}/stores/:store/removal`,
    handle: (context, { params }, { store }: StoreDeps) =>
      changeStore(context, () => store?.setRemoving(params.store, true)),
  }),
  route({
    ...change,
    operation: "sampanKeepKvStore",
    method: "DELETE",
    path: `${path}/stores/:store/removal`,
    evenReadOnly: true,
    handle: (context, { params }, { store }: StoreDeps) =>
      changeStore(context, () => store?.setRemoving(params.store, false)),
  }),
];

/** A PD that was copied with its disk still has the addresses of the original's members and stores. */
async function changeStore(
  context: Context,
  apply: () => StoreResult<null> | undefined,
): Promise<ApiReply> {
  if ((await read(context, readCopy)) !== null) {
    return failed(
      "precondition",
      "cannot change a store: this registry is marked as a copy, so the change could reach the " +
        "original's cluster; use `sampan kv cluster` with the address of the PD that you mean",
    );
  }
  const result = await apply();
  return result?.ok ? reply(200, null) : failureReply(result?.error);
}

/** The result is undefined if there is no cluster. */
function replyOf<Value>(result: Result<Value, StoreFailure> | undefined): ApiReply<Value> {
  return result?.ok ? { status: 200, body: result.value } : failureReply(result?.error);
}

const failures = {
  unsupported: "precondition",
  unavailable: "unavailable",
  "not-found": "not-found",
  refused: "conflict",
} as const;

function failureReply(failure: StoreFailure | undefined): ApiReply {
  if (failure === undefined) return failed("not-found", "the metadata store is not a cluster");
  return failed(failures[failure.kind], failure.message);
}

/** Lets all open pages share one read of each view, so that their number does not load PD. */
export function cacheStoreReads(clock: Clock, source: StoreSource): StoreSource {
  const cached = <Value>(view: () => StoreResult<Value>): (() => StoreResult<Value>) => {
    const readView = cacheReports(clock, { read: view });
    return async () => {
      const report = await readView();
      if (report.ok) return report.value;
      return err({ kind: "unavailable", message: `cannot read from PD: ${report.error}` });
    };
  };
  const heatMaps = new Map<string, () => ReturnType<StoreSource["heatMap"]>>();
  return {
    sites: cached(() => source.sites()),
    moves: cached(() => source.moves()),
    restoreTimes: cached(() => source.restoreTimes()),
    heatMap(figure, span) {
      const name = `${figure} ${span}`;
      const readMap = heatMaps.getOrInsertComputed(name, () =>
        cached(() => source.heatMap(figure, span)),
      );
      return readMap();
    },
    setRemoving: (storeId, isRemoving) => source.setRemoving(storeId, isRemoving),
    setEvicted: (storeId, isEvicted) => source.setEvicted(storeId, isEvicted),
  };
}
