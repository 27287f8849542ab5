// The agents, supernodes and proxy caches that pull from this registry, by address. One that falls
// silent may be cut off and still serving images, which retention allows for.

import { ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { decodeRepository } from "../../content/repositories/repositories.ts";
import { repositoryKey } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { cacheTimeStepMs, type KnownCache } from "../retention/silent-caches.core.ts";
import { allCachesKey, lostAgentsKey, repositoryCachesKey } from "./pull-keys.store.ts";

const version = 1;
/** A record lists this many caches, and drops those that have been silent for longest. */
const cachesMax = 1_000;
/** The most repositories in one `addCachePulls`, so that full records fit in a transaction. */
export const cachePullsTogetherMax = 40;

/** The address of a cache, and the wall-clock time of its last pull. */
type CacheTime = readonly [address: string, pulledMs: number];
export type CachePulls = readonly [RepositoryName, ReadonlyMap<string, number>];

/** An unreadable record is replaced. Otherwise it would stop retention and the logging of pulls. */
async function readTimes(reader: Reader, key: Key): Promise<Map<string, number>> {
  const decode = (value: Uint8Array) => decodeJson<{ caches: CacheTime[] }>(value, version).caches;
  return new Map(readable(await reader.get(key), decode));
}

interface TimesChange {
  readonly times: Iterable<CacheTime>;
  readonly removed?: readonly string[];
  readonly nowMs: number;
}

async function putTimes(
  transaction: Transaction,
  key: Key,
  { times, removed = [], nowMs }: TimesChange,
): Promise<void> {
  const stored = await readTimes(transaction, key);
  let isChanged = false;
  for (const address of removed) if (stored.delete(address)) isChanged = true;
  for (const [address, pulledMs] of times) {
    const beforeMs = stored.get(address) ?? Number.NEGATIVE_INFINITY;
    // A stored time in the future came from a wrong clock, so it is replaced.
    if (pulledMs < beforeMs + cacheTimeStepMs && beforeMs < nowMs + cacheTimeStepMs) continue;
    stored.set(address, pulledMs);
    isChanged = true;
  }
  if (!isChanged) return;
  const caches = [...stored].sort((a, b) => b[1] - a[1]).slice(0, cachesMax);
  transaction.put(key, encodeJson(version, { caches }));
}

/** Skips deleted repositories. It is safe to repeat. */
export function addCachePulls(
  store: Store,
  pulls: readonly CachePulls[],
  nowMs: number,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const ofRepositories = pulls.map(async ([repository, times]) => {
      const record = await transaction.get(repositoryKey(repository));
      if (readable(record, decodeRepository)?.state.type !== "live") return;
      await putTimes(transaction, repositoryCachesKey(repository), { times, nowMs });
    });
    const times = pulls.flatMap(([, each]) => [...each]);
    await Promise.all([...ofRepositories, putTimes(transaction, allCachesKey(), { times, nowMs })]);
    return ok(null);
  });
}

/** Takes agents by ID. A lost one stays recorded after its supernodes have forgotten it. */
export function changeLostAgents(
  store: Store,
  change: { readonly lost: CacheTime[]; readonly returned: string[]; readonly nowMs: number },
): Promise<Result<null, CommitFailure>> {
  const { lost: times, returned: removed, nowMs } = change;
  return runTransaction<null, never>(store, async (transaction) => {
    await putTimes(transaction, lostAgentsKey(), { times, removed, nowMs });
    return ok(null);
  });
}

/** Lists the caches that have pulled from the repository, or from any if it is null. */
export async function listKnownCaches(
  reader: Reader,
  repository: RepositoryName | null,
): Promise<KnownCache[]> {
  const [lost, all, own] = await Promise.all([
    readTimes(reader, lostAgentsKey()),
    readTimes(reader, allCachesKey()),
    repository === null ? null : readTimes(reader, repositoryCachesKey(repository)),
  ]);
  const caches = [...(own ?? all)].map(([address, pulledMs]) => ({
    address,
    pulledMs,
    lastSeenMs: Math.max(all.get(address) ?? 0, pulledMs),
  }));
  if (caches.length === 0) return [];
  // Any of those pulls may have been a supernode's, for an agent that is now cut off.
  const latestMs = Math.max(...caches.map(({ pulledMs }) => pulledMs));
  const agents = [...lost].map(([id, lastSeenMs]) => ({
    address: `node ${id}`,
    pulledMs: Math.min(latestMs, lastSeenMs),
    lastSeenMs,
  }));
  return [...caches, ...agents];
}
