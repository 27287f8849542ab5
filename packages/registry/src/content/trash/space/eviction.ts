// Frees disk space. Garbage goes first, then what can be fetched or made again, and last the oldest entries
// of the recycle bins. Those go only if they have the minimum age and no running image, and only if that
// reaches a goal.

import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { type Reader, type Store, transactionGoneMs } from "@sampan/kv/txn";
import {
  type BlobStore,
  currentTimestamp,
  findProjectById,
  isPaused,
  readConfiguration,
  withSnapshot,
} from "../../../base/index.ts";
import type { ListReclaimable, Reclaimable } from "../../damage/reclaimable.ts";
import { listHolds } from "../../gc/backup-holds.ts";
import { garbageCollection } from "../../gc/collect.job.ts";
import { listWaitingGarbage } from "../../gc/waiting-garbage.ts";
import { readWork } from "../../gc/work-queue.ts";
import { isEntryProtected } from "../../running/in-use.store.ts";
import type { EntryOf } from "../entries/keys.store.ts";
import { auditPurge } from "../entries/purge.store.ts";
import { repositoryOf } from "../entries/records.store.ts";
import { removeEntry } from "../entries/removal.store.ts";
import { lastEvictedEntry, listUrgentWork } from "./eviction.store.ts";
import { entriesToFree, planPurge, skipUnreadable } from "./purge-plan.ts";
import { unfinishedBytes } from "./unfinished-uploads.ts";

export interface SpaceDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** What can be sent, fetched or made again, in the order in which it is given up. */
  readonly replaceable?: readonly ListReclaimable[];
}

/** Amounts of free space. */
export interface SpaceGoal {
  /** Eviction stops here. */
  readonly targetBytes: number;
  /** Entries are purged to reach this. Unfinished uploads count as free, because they may yet fail. */
  readonly reserveBytes: number;
  /**
   * What an upload needs to finish. Entries are purged for it only if this is within reach. It is 0 if
   * the upload's total length is unknown.
   */
  readonly neededBytes: number;
}

export interface Eviction {
  /** Returns true if it removed anything, once the bytes are deleted. Calls must not overlap. */
  evict(goal: SpaceGoal): Promise<boolean>;
  /** Returns false if no eviction could make this much space free. It removes nothing. */
  mayReach(neededBytes: number, mayPurge: boolean): Promise<boolean>;
}

/** A row commits at most this long after its timestamp, whose low 18 bits are a counter. */
const commitLagTs = BigInt(transactionGoneMs) << 18n;
const pollMs = 250;
/** A shortage must last this long before entries are purged for the reserve. */
const shortageMs = 1_000;
const collectorWaitMsMax = 60_000;
/** The pause after a collector that did not finish. */
const retryMs = 60_000;

export function createEviction(env: Env, deps: SpaceDeps, signal: AbortSignal): Eviction {
  const { store, blobs } = deps;
  const { clock } = env;
  const evictions = env.metrics.counter("sampan_trash_evicted_total", {
    help: "Entries that left the recycle bin early because the disk was nearly full.",
  });
  const read = <T>(body: (reader: Reader) => Promise<T>) => withSnapshot(store, body);
  const freeBytes = async () => (await blobs.space())?.freeBytes ?? Number.POSITIVE_INFINITY;
  /** No urgent row is older than this. */
  let collectedTs = 0n;
  let stuckUntilMs = 0;
  const sources: readonly ListReclaimable[] = [
    () => listWaitingGarbage(env, deps, signal),
    ...(deps.replaceable ?? []),
  ];

  /** Waits for the bytes of the latest removals, of any process. Returns false if they stay. */
  async function awaitCollector(): Promise<boolean> {
    const deadlineMs = clock.monotonic() + collectorWaitMsMax;
    const startTs = await currentTimestamp(store);
    let hasWaited = false;
    for (const stage of ["freed", "condemned"] as const) {
      const keys = await read((reader) => listUrgentWork(reader, stage, collectedTs));
      while ((await read((at) => readWork(at, stage, keys))).some((row) => row.isUrgent)) {
        hasWaited = true;
        if ((await sleepUnlessAborted(clock, pollMs, signal)) && clock.monotonic() < deadlineMs)
          continue;
        stuckUntilMs = clock.monotonic() + retryMs;
        return false;
      }
    }
    if (startTs > commitLagTs) collectedTs = startTs - commitLagTs;
    if (hasWaited) await awaitFiles(pollMs, deadlineMs);
    return !signal.aborted;
  }

  /** Files are deleted after their records. Waits until the free space has not grown for `quietMs`. */
  async function awaitFiles(quietMs: number, deadlineMs: number): Promise<void> {
    for (let isGrowing = true; isGrowing && clock.monotonic() < deadlineMs;) {
      const before = await freeBytes();
      isGrowing =
        (await sleepUnlessAborted(clock, quietMs, signal)) && (await freeBytes()) > before;
    }
  }

  /** Returns false if the entry stays. */
  async function purge(entry: EntryOf): Promise<boolean> {
    const project = await read((reader) => findProjectById(reader, entry.projectId));
    const by = { actor: garbageCollection, nowMs: clock.now() };
    let isKept = false;
    const removed = await removeEntry(store, entry, {
      nowMs: by.nowMs,
      isUrgent: true,
      async isKept(transaction, listed) {
        isKept = await isEntryProtected(transaction, listed);
        return isKept;
      },
      onUnlist(transaction, listed) {
        lastEvictedEntry.put(transaction, null, entry.id);
        if (project === null) return;
        const name = `${repositoryOf(project, listed)}@${listed.digest}`;
        auditPurge(transaction, by, { resource: "artifact", name });
      },
    });
    if (removed.ok && removed.value) evictions.add(1);
    return removed.ok && !isKept;
  }

  async function* reclaimables(): AsyncGenerator<Reclaimable> {
    for (const list of sources) {
      try {
        yield* list(signal);
      } catch (error) {
        skipUnreadable(env)(error);
      }
    }
  }

  /** Returns true if removals free bytes now, and the earlier ones have freed theirs. */
  async function isReady(): Promise<boolean> {
    if (clock.monotonic() < stuckUntilMs || !(await read(canFreeBytes))) return false;
    return (await blobs.mayDelete?.()) !== false && awaitCollector();
  }

  /** Removes garbage and replaceable data. Returns true if there was any. */
  async function reclaim(targetBytes: number): Promise<boolean> {
    let missingBytes = targetBytes - (await freeBytes());
    if (missingBytes <= 0) return false;
    let items = 0;
    for await (const { bytes, remove } of reclaimables()) {
      if (!(await remove().catch(skipUnreadable(env)))) continue;
      items += 1;
      missingBytes -= bytes;
      // Shared layers stay, so only the disk can show that enough was freed.
      if (missingBytes <= 0 && (await isReady())) missingBytes = targetBytes - (await freeBytes());
      if (missingBytes <= 0) break;
    }
    if (items > 0)
      env.log.warn("the disk is nearly full; removed garbage or cached content", { items });
    return items > 0;
  }

  async function missingReserve({ reserveBytes }: SpaceGoal): Promise<number> {
    const missingBytes = reserveBytes - (await freeBytes());
    return missingBytes <= 0 ? 0 : missingBytes - (await unfinishedBytes(store, blobs));
  }

  async function chooseEntries(goal: SpaceGoal): Promise<EntryOf[]> {
    const { targetBytes, neededBytes } = goal;
    const missingBytes = await missingReserve(goal);
    const plan = await planPurge(
      env,
      store,
      Math.max(missingBytes, neededBytes - (await freeBytes())),
    );
    let forReserve = 0;
    if (missingBytes > 0 && missingBytes <= plan.bytes) {
      // While an upload is being discarded, its bytes are neither unfinished nor free.
      await awaitFiles(shortageMs, clock.monotonic() + collectorWaitMsMax);
      forReserve = Math.min(missingBytes, await missingReserve(goal));
    }
    // The pressure may have ended while the plan was made.
    const nowFreeBytes = await freeBytes();
    const canFinish = nowFreeBytes + plan.bytes >= neededBytes;
    const forUpload = canFinish ? Math.min(targetBytes, neededBytes) - nowFreeBytes : 0;
    return entriesToFree(plan.steps, Math.max(forReserve, forUpload));
  }

  async function evict(goal: SpaceGoal): Promise<boolean> {
    const readLastEvicted = () => read((reader) => lastEvictedEntry.get(reader, null));
    let lastEvicted = await readLastEvicted();
    if (!(await isReady())) return false;
    const hasReclaimed = await reclaim(goal.targetBytes);
    if (!(await isReady())) return false;
    let entries = 0;
    for (const entry of await chooseEntries(goal)) {
      // If another process is evicting too, the disk is measured again after its bytes are gone.
      if ((await readLastEvicted()) !== lastEvicted) return awaitCollector();
      if (signal.aborted || !(await read(canFreeBytes))) break;
      if (!(await purge(entry).catch(skipUnreadable(env)))) continue;
      lastEvicted = entry.id;
      entries += 1;
    }
    if (entries === 0) return hasReclaimed;
    env.log.warn("the disk is nearly full; removed the oldest entries of the recycle bin", {
      entries,
    });
    return awaitCollector();
  }

  async function mayReach(neededBytes: number, mayPurge: boolean): Promise<boolean> {
    const canEvict = await isReady();
    let missingBytes = neededBytes - (await freeBytes());
    if (missingBytes <= 0 || !canEvict) return missingBytes <= 0;
    for await (const { bytes } of reclaimables()) {
      missingBytes -= bytes;
      if (missingBytes <= 0) return true;
    }
    return mayPurge && (await planPurge(env, store, missingBytes)).bytes >= missingBytes;
  }

  return { evict, mayReach };
}

/** Returns false while removing an entry would lose it without freeing its bytes. */
async function canFreeBytes(reader: Reader): Promise<boolean> {
  if ((await readConfiguration(reader)).read_only) return false;
  return !(await isPaused(reader, garbageCollection)) && (await listHolds(reader)).length === 0;
}
