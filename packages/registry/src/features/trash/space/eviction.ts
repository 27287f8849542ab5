// Frees disk space by removing the oldest entries of all recycle bins before their time.

import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { type Reader, type Store, transactionGoneMs } from "@sampan/kv/txn";
import type { BlobStore } from "../../../blobs/blobs.ts";
import { readWork } from "../../../content/gc/work-queue.ts";
import { isPaused } from "../../../jobs/queues.ts";
import { currentTimestamp, withSnapshot } from "../../../meta/snapshot.ts";
import { listHolds } from "../../backup/holds.store.ts";
import { readConfiguration } from "../../configuration/configuration.store.ts";
import { garbageCollection } from "../../gc/collect.job.ts";
import { findProjectById } from "../../projects/projects.store.ts";
import type { EntryOf } from "../entries/keys.store.ts";
import { auditPurge } from "../entries/purge.store.ts";
import { repositoryOf } from "../entries/records.store.ts";
import { removeEntry } from "../entries/removal.store.ts";
import {
  listByAge,
  listUrgentWork,
  putLastEvicted,
  readLastEvicted,
  unreferencedBytes,
} from "./eviction.store.ts";
import { skipUnreadable } from "./expiry.ts";
import { listDeletedBlobs } from "./usage.store.ts";

export interface SpaceDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

/** A row commits at most this long after its timestamp, whose low 18 bits are a counter. */
const commitLagTs = BigInt(transactionGoneMs) << 18n;
const pollMs = 250;
const collectorWaitMsMax = 60_000;
/** The pause after a collector that did not finish, or a bin that had nothing to free. */
const retryMs = 60_000;

/**
 * The returned function tries to make `targetBytes` free, and resolves when the bytes are deleted. It
 * returns true if an entry was evicted. Calls must not overlap.
 */
export function createEviction(env: Env, { store, blobs }: SpaceDeps, signal: AbortSignal) {
  const { clock } = env;
  const evictions = env.metrics.counter("sampan_trash_evicted_total", {
    help: "Entries that left the recycle bin early because the disk was nearly full.",
  });
  const read = <T>(body: (reader: Reader) => Promise<T>) => withSnapshot(store, body);
  const freeBytes = async () => (await blobs.space())?.freeBytes ?? Number.POSITIVE_INFINITY;
  /** No urgent row is older than this. */
  let collectedTs = 0n;
  let stuckUntilMs = 0;
  let exhausted = { newest: "", untilMs: 0 };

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
    // The files are deleted after their records.
    for (let isGrowing = hasWaited; isGrowing && clock.monotonic() < deadlineMs; ) {
      const before = await freeBytes();
      isGrowing = (await sleepUnlessAborted(clock, pollMs, signal)) && (await freeBytes()) > before;
    }
    return !signal.aborted;
  }

  /** Returns the bytes that become garbage, or null if the entry stays. */
  async function evict(entry: EntryOf): Promise<number | null> {
    const digests = await read((reader) => listDeletedBlobs(reader, entry));
    if (digests.length === 0) return null;
    const project = await read((reader) => findProjectById(reader, entry.projectId));
    const by = { actor: garbageCollection, nowMs: clock.now() };
    const removed = await removeEntry(store, entry, {
      nowMs: by.nowMs,
      isUrgent: true,
      onUnlist(transaction, listed) {
        putLastEvicted(transaction, entry.id);
        if (project === null) return;
        const name = `${repositoryOf(project, listed)}@${listed.digest}`;
        auditPurge(transaction, by, { resource: "artifact", name });
      },
    });
    if (removed.ok && removed.value) evictions.add(1);
    // If another process removed the entry first, its bytes count all the same.
    return removed.ok ? read((reader) => unreferencedBytes(reader, digests)) : null;
  }

  async function* oldestFirst(): AsyncGenerator<EntryOf> {
    for (let after: EntryOf | null = null; await read(canFreeBytes); ) {
      const entries: EntryOf[] = await read((reader) => listByAge(reader, after));
      yield* entries;
      after = entries.at(-1) ?? null;
      if (after === null || !(await sleepUnlessAborted(clock, 0, signal))) return;
    }
  }

  return async (targetBytes: number): Promise<boolean> => {
    if (clock.monotonic() < stuckUntilMs || !(await read(canFreeBytes))) return false;
    let lastEvicted = await read(readLastEvicted);
    if (!(await awaitCollector())) return false;
    const newest = (await read((reader) => listByAge(reader, null, true)))[0]?.id;
    if (newest === undefined) return false;
    if (newest === exhausted.newest && clock.monotonic() < exhausted.untilMs) return false;
    const missingBytes = targetBytes - (await freeBytes());
    if (missingBytes <= 0 || (await blobs.mayDelete?.()) === false) return false;

    const total = { entries: 0, bytes: 0 };
    for await (const entry of oldestFirst()) {
      // If another process is evicting too, the disk is measured again after its bytes are gone.
      if ((await read(readLastEvicted)) !== lastEvicted) return awaitCollector();
      const bytes = await evict(entry).catch(skipUnreadable(env));
      if (bytes === null) continue;
      lastEvicted = entry.id;
      total.entries += 1;
      total.bytes += bytes;
      if (total.bytes >= missingBytes || signal.aborted) break;
    }
    if (total.entries === 0) {
      exhausted = { newest, untilMs: clock.monotonic() + retryMs };
      return false;
    }
    env.log.warn("the disk is nearly full; removed the oldest entries of the recycle bin", total);
    return awaitCollector();
  };
}

/** Returns false while removing an entry would lose it without freeing its bytes. */
async function canFreeBytes(reader: Reader): Promise<boolean> {
  if ((await readConfiguration(reader)).read_only) return false;
  return !(await isPaused(reader, garbageCollection)) && (await listHolds(reader)).length === 0;
}
