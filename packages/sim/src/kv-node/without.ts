// Disables one safeguard of a node, to prove that the simulation detects the bug. The bugs are
// planted in wrappers, so the product contains no code for them.

import { assert } from "@sampan/env";
import { type Timestamp, timestampMax } from "@sampan/kv/core";
import type { Engine } from "@sampan/kv/engine";
import { type Draft, kvrpcpb, type tikvpb } from "@sampan/kv/proto";
import type { Route } from "@sampan/kv/rpc";
import { isHolderKey } from "../workloads/lock-holders.ts";

export const checks = {
  "read-locks": "reads ignore locks",
  "read-times": "a one-phase commit can precede a read that missed it",
  conflicts: "prewrites ignore write conflicts",
  "lost-locks": "prewrites ignore the loss of a pessimistic lock",
  "late-prewrites": "a late prewrite locks a committed key again",
  sync: "writes are acknowledged before they are synced",
  "safe-point": "garbage collection ignores the safe point",
  "time-bound": "PD forgets its timestamp bound on restart",
} as const;

export type Check = keyof typeof checks;

/** Acknowledges writes without syncing them, so a crash can lose them. */
export function withoutSync(engine: Engine): Engine {
  return changed(engine, { write: (batch) => engine.write(batch, { sync: false }) });
}

/** The key of PD's upper bound for timestamps (kv/pd/records.ts). */
const timeBoundKey = Buffer.of(0x01, 0x70, 0x74);

export function withoutTimeBound(engine: Engine): Engine {
  return changed(engine, {
    get: (family, key, snapshot) =>
      timeBoundKey.equals(key) ? null : engine.get(family, key, snapshot),
  });
}

export function changed(engine: Engine, changes: Partial<Engine>): Engine {
  return {
    get: (family, key, snapshot) => engine.get(family, key, snapshot),
    getMany: (...read) => engine.getMany(...read),
    first: (family, bounds, snapshot) => engine.first(family, bounds, snapshot),
    snapshot: () => engine.snapshot(),
    iterate: (family, options) => engine.iterate(family, options),
    write: (batch, options) => engine.write(batch, options),
    checkpoint: (directory) => engine.checkpoint(directory),
    close: () => engine.close(),
    ...(engine.tables && { tables: engine.tables }),
    ...changes,
  };
}

type Request = Record<string, unknown>;
type Rewrite = (request: Request) => Request | Promise<Request>;

/** Request rewrites, keyed by the command's name in BatchCommands. */
const rewrites: { readonly [Without in Check]?: Readonly<Record<string, Rewrite>> } = {
  "read-locks": Object.fromEntries(
    ["get", "batchGet", "scan"].map((name) => [name, committedOnly]),
  ),
  // A pessimistic prewrite skips the write conflict check.
  conflicts: { prewrite: asPessimistic },
  "safe-point": { gc: (request) => ({ ...request, safePoint: timestampMax - 1n }) },
};

function committedOnly(request: Request): Request {
  const context = request["context"] as kvrpcpb.Context;
  return { ...request, context: { ...context, isolationLevel: kvrpcpb.IsolationLevel.rc } };
}

function asPessimistic(request: Request): Request {
  const { startVersion, forUpdateTs } = request as {
    startVersion: Timestamp;
    forUpdateTs: Timestamp;
  };
  if (forUpdateTs !== 0n) return request;
  return { ...request, forUpdateTs: startVersion, pessimisticActions: [] };
}

/**
 * Tries each prewrite of the lock holders first. If it has lost a lock, the keys are marked as guarded by
 * another lock, which the store does not check.
 */
function ignoringLostLocks(routes: readonly Route[]): Rewrite {
  const route = routes.find(({ path }) => path.endsWith("/KvPrewrite"));
  assert(route?.streams === false, "the store has no prewrite");
  return async (request) => {
    const { context, primaryLock } = request as unknown as kvrpcpb.PrewriteRequest;
    if (!isHolderKey(primaryLock)) return request;
    const tryOnce = async () => route.answer(request, { signal: new AbortController().signal });
    const response = (await tryOnce().catch(() => ({}))) as Draft<kvrpcpb.PrewriteResponse>;
    if (response.errors?.[0]?.abort?.startsWith("PessimisticLockNotFound") !== true) return request;
    return { ...request, pessimisticActions: [], context: { ...context, isRetryRequest: false } };
  };
}

/**
 * Hides a transaction's commit from its later prewrites. For a key without a pessimistic lock, the store
 * looks for the commit only above `forUpdateTs`.
 */
function hidingCommits(): Readonly<Record<string, Rewrite>> {
  const commits = new Map<unknown, unknown>();
  return {
    commit: (request) => {
      commits.set(request["startVersion"], request["commitVersion"]);
      return request;
    },
    prewrite: (request) => {
      const { context, forUpdateTs, startVersion } = request as unknown as kvrpcpb.PrewriteRequest;
      if (forUpdateTs === 0n || context?.isRetryRequest) return request;
      return { ...request, forUpdateTs: commits.get(startVersion) ?? forUpdateTs };
    },
  };
}

function rewritesOf(routes: readonly Route[], without: Check) {
  if (without === "lost-locks") return { prewrite: ignoringLostLocks(routes) };
  return without === "late-prewrites" ? hidingCommits() : rewrites[without];
}

export function withRewrites(routes: readonly Route[], without: Check): readonly Route[] {
  const byName = rewritesOf(routes, without);
  if (byName === undefined) return routes;
  const byMethod = new Map(
    Object.entries(byName).map(([name, each]) => [name.toLowerCase(), each]),
  );
  return routes.map((route) => {
    if (route.streams)
      return route.path.endsWith("/BatchCommands") ? inFrames(route, byName) : route;
    const method = /\/Kv(\w+)$/.exec(route.path)?.[1] ?? "";
    const rewrite = byMethod.get(method.toLowerCase());
    if (rewrite === undefined) return route;
    const answer: typeof route.answer = async (request, call) =>
      route.answer(await rewrite(request as Request), call);
    return { ...route, answer };
  });
}

function inFrames(
  route: Route & { readonly streams: true },
  byName: Readonly<Record<string, Rewrite>>,
): Route {
  const rewritten = async function* (frames: AsyncIterable<unknown>) {
    for await (const frame of frames as AsyncIterable<tikvpb.BatchCommandsRequest>) {
      const requests = frame.requests.map(async (request) => {
        const rewrite = request === null ? undefined : byName[request.type];
        if (request === null || rewrite === undefined) return request;
        return { ...request, value: await rewrite(request.value as unknown as Request) };
      });
      yield { requestIds: frame.requestIds, requests: await Promise.all(requests) };
    }
  };
  const answer: typeof route.answer = (frames, call) => route.answer(rewritten(frames), call);
  return { ...route, answer };
}

const reads = new Set(["KvGet", "KvBatchGet", "KvScan"]);

/**
 * Sends reads to `readers`, a second store on the same data, so they do not advance the writer's
 * max_ts.
 */
export function withReadsApart(
  routes: readonly Route[],
  readers: readonly Route[],
): readonly Route[] {
  const isRead = ({ path }: Route) => reads.has(path.split("/").at(-1) ?? "");
  return [...routes.filter((route) => !isRead(route)), ...readers.filter(isRead)];
}
