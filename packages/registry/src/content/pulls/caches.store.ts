// The agents, supernodes and proxy caches that pull from this registry. One that falls
// silent may be cut off and still serving images, which retention allows for.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { type RepositoryName, summarizeSilences } from "@sampan/oci/model";
import { type CommitFailure, runTransaction, type Table } from "../../base/index.ts";
import { anyRepositories } from "../repositories/repositories.ts";
import { cacheTimeStepMs, type KnownCache } from "./known-cache.core.ts";
import { allCaches, type CacheTime, lostCaches, repositoryCaches } from "./tables.store.ts";

/** A record lists this many caches, and a summary of those that have been silent for longer. */
const cachesMax = 1_000;
/** The name of the entries of that summary. */
export const unnamed = "";
/** The most repositories in one `addCachePulls`, so that full records fit in a transaction. */
export const cachePullsTogetherMax = 30;

export type CachePulls = readonly [RepositoryName, ReadonlyMap<string, number>];
/** The last pulls of lost caches, by the name of the cache that they used. */
export type LostCaches = ReadonlyMap<string, readonly number[]>;

type CacheTable<Id> = Table<Id, { readonly caches: readonly CacheTime[] }>;

async function readTimes<Id>(reader: Reader, of: CacheTable<Id>, id: Id) {
  return (await of.get(reader, id))?.caches ?? [];
}

const isNamed = ([name]: CacheTime): boolean => name !== unnamed;

/** Callers choose their own IDs, so a crowd of new names must not erase the silence of an old one. */
function recordOf(times: readonly CacheTime[]): { readonly caches: CacheTime[] } {
  const named = times.filter(isNamed).sort((a, b) => b[1] - a[1]);
  const others = [...named.splice(cachesMax), ...times.filter((time) => !isNamed(time))];
  const summary = summarizeSilences(others.map(([, ms]) => ms)).map((ms) => [unnamed, ms] as const);
  return { caches: [...named, ...summary] };
}

async function putTimes<Id>(
  transaction: Transaction,
  of: CacheTable<Id>,
  id: Id,
  { times, nowMs }: { readonly times: Iterable<CacheTime>; readonly nowMs: number },
): Promise<void> {
  const stored = await readTimes(transaction, of, id);
  const named = new Map(stored.filter(isNamed));
  let isChanged = false;
  for (const [name, pulledMs] of times) {
    const beforeMs = named.get(name) ?? Number.NEGATIVE_INFINITY;
    // A stored time in the future came from a wrong clock, so it is replaced.
    if (pulledMs < beforeMs + cacheTimeStepMs && beforeMs < nowMs + cacheTimeStepMs) continue;
    named.set(name, pulledMs);
    isChanged = true;
  }
  if (!isChanged) return;
  of.put(transaction, id, recordOf([...named, ...stored.filter((time) => !isNamed(time))]));
}

/** Skips deleted repositories. It is safe to repeat. */
export function addCachePulls(
  store: Store,
  pulls: readonly CachePulls[],
  nowMs: number,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const ofRepositories = pulls.map(async ([repository, times]) => {
      const record = await anyRepositories.get(transaction, repository);
      if (record?.state.type !== "live") return;
      await putTimes(transaction, repositoryCaches, repository, { times, nowMs });
    });
    const times = pulls.flatMap(([, each]) => [...each]);
    await Promise.all([
      ...ofRepositories,
      putTimes(transaction, allCaches, null, { times, nowMs }),
    ]);
    return ok(null);
  });
}

/** Replaces what these caches have reported before. */
export function putLostCaches(
  store: Store,
  lost: LostCaches,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = await readTimes(transaction, lostCaches, null);
    const kept = stored.filter(([name]) => name === unnamed || !lost.has(name));
    const added = [...lost].flatMap(([name, times]) => times.map((ms) => [name, ms] as const));
    if (added.length > 0 || kept.length < stored.length)
      lostCaches.put(transaction, null, recordOf([...kept, ...added]));
    return ok(null);
  });
}

/** Lists the caches that have pulled from the repository, or from any if it is null. */
export async function listKnownCaches(
  reader: Reader,
  repository: RepositoryName | null,
): Promise<KnownCache[]> {
  const [lost, all, own] = await Promise.all([
    readTimes(reader, lostCaches, null),
    readTimes(reader, allCaches, null),
    repository === null ? null : readTimes(reader, repositoryCaches, repository),
  ]);
  const users = own ?? all;
  const seenMs = new Map(all.filter(isNamed));
  const caches = users.map(([name, pulledMs]) => ({
    description: name === unnamed ? "a cache" : `the cache at ${name}`,
    pulledMs,
    lastSeenMs: Math.max(seenMs.get(name) ?? 0, pulledMs),
  }));
  // Records list the newest first. An unnamed entry may stand for any cache.
  const usedMs = new Map(users.toReversed());
  const behind = lost.flatMap(([name, lastSeenMs]) => {
    const viaMs = name === unnamed ? users[0]?.[1] : (usedMs.get(name) ?? usedMs.get(unnamed));
    if (viaMs === undefined) return [];
    const description = name === unnamed ? "a cache" : `a cache behind ${name}`;
    return [{ description, pulledMs: Math.min(viaMs, lastSeenMs), lastSeenMs }];
  });
  return [...caches, ...behind];
}
