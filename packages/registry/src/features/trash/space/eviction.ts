// Frees disk space by removing the oldest entries of all recycle bins before their time.

import type { Env } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { BlobStore } from "../../../blobs/blobs.ts";
import { readWork } from "../../../content/gc/work-queue.ts";
import { locateBlobs } from "../../../content/manifests/batch-lookups.ts";
import { isPaused } from "../../../jobs/queues.ts";
import { collectionRange, referencesRange } from "../../../meta/keys.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { listHolds } from "../../backup/holds.store.ts";
import { readConfiguration } from "../../configuration/configuration.store.ts";
import { garbageCollection } from "../../gc/garbage-collection.job.ts";
import { findProjectById } from "../../projects/projects.store.ts";
import { agesRange } from "../entries/keys.store.ts";
import { auditPurge } from "../entries/purge.store.ts";
import { repositoryOf, type TrashEntry } from "../entries/records.store.ts";
import { removeEntry } from "../entries/removal.store.ts";
import { listOldestEntries } from "../entries/search.store.ts";
import { listDeletedBlobs } from "./usage.store.ts";

export interface SpaceDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

const entriesPage = 64;
const urgentRowsMax = 64;
const pollMs = 250;
const collectorWaitMsMax = 60_000;
/** The pause after a collector that did not finish, or a bin that had nothing to free. */
const retryMs = 60_000;

/**
 * The returned function tries to make `targetBytes` free, and resolves when the bytes are deleted. It
 * returns true if it removed an entry. Calls must not overlap.
 */
export function createEviction(env: Env, { store, blobs }: SpaceDeps, signal: AbortSignal) {
  const { clock } = env;
  const evictions = env.metrics.counter("sampan_trash_evicted_total", {
    help: "Entries that left the recycle bin early because the disk was nearly full.",
  });
  const read = <T>(body: (reader: Reader) => Promise<T>) => withSnapshot(store, body);
  const freeBytes = async () => (await blobs.space())?.freeBytes ?? Number.POSITIVE_INFINITY;
  let stuckUntilMs = 0;
  let exhausted = { newest: "", untilMs: 0 };

  /** Waits for the bytes of the latest removals, of any process. Returns false if they stay. */
  async function awaitCollector(): Promise<boolean> {
    const deadlineMs = clock.monotonic() + collectorWaitMsMax;
    let hasWaited = false;
    for (const stage of ["freed", "condemned"] as const) {
      const newest = { limit: urgentRowsMax, reverse: true, keysOnly: true };
      const rows = await read((reader) => reader.scan(collectionRange(stage, null), newest));
      const keys = rows.map(({ key }) => key);
      while ((await read((at) => readWork(at, stage, keys))).some((row) => row.isUrgent)) {
        hasWaited = true;
        if ((await sleepUnlessAborted(clock, pollMs, signal)) && clock.monotonic() < deadlineMs) continue;
        stuckUntilMs = clock.monotonic() + retryMs;
        return false;
      }
    }
    // The files are deleted after their records.
    for (let isGrowing = hasWaited; isGrowing && clock.monotonic() < deadlineMs; ) {
      const before = await freeBytes();
      isGrowing = (await sleepUnlessAborted(clock, pollMs, signal)) && (await freeBytes()) > before;
    }
    return !signal.aborted;
  }

  /** Returns the bytes that become garbage, or null if the entry stays. */
  async function evict(entry: TrashEntry): Promise<number | null> {
    const digests = await read((reader) => listDeletedBlobs(reader, entry));
    if (digests.length === 0) return null;
    const project = await read((reader) => findProjectById(reader, entry.projectId));
    const by = { actor: garbageCollection, nowMs: clock.now() };
    const removed = await removeEntry(store, entry, {
      nowMs: by.nowMs,
      isUrgent: true,
      onUnlist(transaction) {
        if (project === null) return;
        const name = `${repositoryOf(project, entry)}@${entry.digest}`;
        auditPurge(transaction, by, { resource: "artifact", name });
      },
    });
    if (removed.ok && removed.value) evictions.add(1);
    // If another process removed the entry first, its bytes count all the same.
    return removed.ok ? read((reader) => unreferencedBytes(reader, digests)) : null;
  }

  async function* oldestFirst(): AsyncGenerator<TrashEntry> {
    for (let after: TrashEntry | null = null; await read(canFreeBytes); ) {
      const page = { after, limit: entriesPage };
      const entries: TrashEntry[] = await read((reader) => listOldestEntries(reader, page));
      yield* entries;
      after = entries[entriesPage - 1] ?? null;
      if (after === null || !(await sleepUnlessAborted(clock, 0, signal))) return;
    }
  }

  return async (targetBytes: number): Promise<boolean> => {
    if (clock.monotonic() < stuckUntilMs || !(await read(canFreeBytes))) return false;
    if (!(await awaitCollector())) return false;
    const newest = await read(newestEntryKey);
    if (newest === null) return false;
    if (newest === exhausted.newest && clock.monotonic() < exhausted.untilMs) return false;
    const missingBytes = targetBytes - (await freeBytes());
    if (missingBytes <= 0 || (await blobs.mayDelete?.()) === false) return false;

    const total = { entries: 0, bytes: 0 };
    for await (const entry of oldestFirst()) {
      const bytes = await evict(entry);
      if (bytes === null) continue;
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

async function newestEntryKey(reader: Reader): Promise<string | null> {
  const [row] = await reader.scan(agesRange(), { limit: 1, reverse: true, keysOnly: true });
  return row === undefined ? null : Buffer.from(row.key).toString("latin1");
}

async function unreferencedBytes(reader: Reader, digests: readonly Digest[]): Promise<number> {
  let bytes = 0;
  for (const digest of digests) {
    const references = await reader.scan(referencesRange(digest, "blob", null), { limit: 1 });
    if (references.length === 0) bytes += (await locateBlobs(reader, [digest]))[0]?.bytes ?? 0;
  }
  return bytes;
}
