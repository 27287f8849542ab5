// Cleans up after pushes: it deletes abandoned uploads, and orphaned bytes that no record
// references (left by a crash between two steps). It works page by page without locks. Deleting
// twice is harmless, so any number of processes may sweep. No pass starts in read-only mode.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type BlobLocation,
  type BlobStore,
  isReadOnly,
  type Loop,
  loop,
  readAge,
  withSnapshot,
} from "../../../base/index.ts";
import { findLocations } from "../../blobs/locations.ts";
import type { Reclaimable } from "../../damage/reclaimable.ts";
import { listUploadsOlder, type Upload, type UploadPage } from "../../uploads/uploads.ts";
import { mayBeUnwitnessed, predatesLoss } from "./lost-records.ts";
import type { UploadSessions } from "./sessions.ts";
import { discardIdle, keepsBytes, statUpload } from "./upload-files.ts";

export interface SweepOptions {
  /** An upload that receives no data for this long is discarded. */
  readonly uploadExpiryMs: number;
}

export interface Sweep {
  readonly loop: Loop;
  /** One pass over what is due. */
  pass(signal: AbortSignal): Promise<void>;
}

/** The interval between passes over the uploads, and the retry delay after a failure. */
const intervalMs = 10 * 60_000;
/**
 * This process must have seen the bytes orphaned for this long. The monotonic clock is used, so
 * that a wall-clock jump cannot make a location look old just before its record is written.
 */
export const unnamedGraceMs = 60 * 60_000;
/** A pass over all bytes lists every directory and looks up every location in the store. */
const bytesIntervalMs = 30 * 60_000;
/** On a nearly full disk, an upload expires after this long without data. */
const fullDiskExpiryMs = 15 * 60_000;
const uploadsPage = 256;
const locationsPage = 2_048;
/** The embedded store answers them without yielding, so requests wait meanwhile. */
const lookupsTogether = 256;
/** The limit of orphaned locations that are tracked. Further ones wait for a later pass. */
const watchedMax = 100_000;

export interface SweepDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly sessions: UploadSessions;
}

export function createSweep(env: Env, deps: SweepDeps, options: SweepOptions): Sweep {
  /** The monotonic time at which each location was first seen orphaned. */
  const unnamed = new Map<BlobLocation, number>();
  const startedMs = env.clock.now();
  let bytesDueMs = Number.NEGATIVE_INFINITY;

  async function pass(signal: AbortSignal): Promise<void> {
    deps.sessions.dropIdle();
    if (await isReadOnly(deps.store)) return;
    const expired = listIdleUploads(env, deps, { expiryMs: options.uploadExpiryMs, signal });
    for await (const upload of expired) await upload.remove();
    const nowMs = env.clock.monotonic();
    if (nowMs < bytesDueMs) return;
    bytesDueMs = nowMs + bytesIntervalMs;
    await sweepBytes(env, deps, { unnamed, startedMs, signal });
  }

  return {
    pass,
    loop: loop({
      name: "cleanup of expired uploads",
      effects: "mixed",
      everyMs: intervalMs,
      run: pass,
    }),
  };
}

/** Lists the uploads that have received no data for `expiryMs`, or else those that can make room. */
export async function* listIdleUploads(
  env: Env,
  deps: Pick<SweepDeps, "store" | "blobs">,
  { expiryMs, signal }: { readonly expiryMs?: number; readonly signal: AbortSignal },
): AsyncGenerator<Reclaimable> {
  async function remove(upload: Upload): Promise<boolean> {
    const isGone = await discardIdle(env, deps, upload);
    if (isGone) env.log.info("deleted an expired upload", { repository: upload.repository });
    return isGone;
  }
  const isExpired = async (ms: number) =>
    (await readAge(env.clock, deps.store, [ms])) > (expiryMs ?? fullDiskExpiryMs);
  const beforeMs = Number.POSITIVE_INFINITY;
  let after: string | null = null;
  while (!signal.aborted) {
    const from: string | null = after;
    const page: UploadPage = await withSnapshot(deps.store, (reader) =>
      listUploadsOlder(reader, { beforeMs, after: from, limit: uploadsPage }),
    );
    for (const upload of page.uploads) {
      if (!(await isExpired(upload.startedMs))) continue;
      const stat = await statUpload(deps.blobs, upload);
      if (stat !== null && !(await isExpired(stat.modifiedMs))) continue;
      if (await predatesLoss(env.clock, deps, upload.location)) continue;
      // Removing it now would free nothing, and hide its bytes from this list when the disk is fuller.
      if (expiryMs === undefined && (await keepsBytes(deps, upload))) continue;
      yield { bytes: stat?.bytes ?? 0, remove: () => remove(upload) };
    }
    after = page.next;
    if (after === null) return;
  }
}

interface Watch {
  readonly startedMs: number;
  readonly unnamed: Map<BlobLocation, number>;
  readonly signal: AbortSignal;
}

async function sweepBytes(
  env: Env,
  deps: SweepDeps,
  { unnamed, startedMs, signal }: Watch,
): Promise<void> {
  if ((await deps.blobs.mayDelete?.()) === false) return;
  const nowMs = env.clock.monotonic();
  const seen = new Set<BlobLocation>();
  let after: BlobLocation | null = null;
  while (!signal.aborted) {
    const page: BlobLocation[] = await deps.blobs.list(after, locationsPage);
    const owners: unknown[] = [];
    for (let start = 0; start < page.length; start += lookupsTogether) {
      if (start > 0) await env.clock.sleep(0);
      const some = page.slice(start, start + lookupsTogether);
      owners.push(...(await withSnapshot(deps.store, (reader) => findLocations(reader, some))));
    }
    for (const [index, location] of page.entries()) {
      if (owners[index] !== null || seen.size >= watchedMax) continue;
      const sinceMs = unnamed.get(location) ?? nowMs;
      if (nowMs - sinceMs >= unnamedGraceMs) {
        if (await predatesLoss(env.clock, deps, location)) continue;
        if (await mayBeUnwitnessed(env.clock, deps, location, startedMs)) continue;
        await deps.blobs.delete(location);
        env.log.info("deleted an orphaned blob file", { location });
        continue;
      }
      unnamed.set(location, sinceMs);
      seen.add(location);
    }
    after = page.at(-1) ?? null;
    if (after === null) break;
  }
  if (signal.aborted) return;
  for (const location of unnamed.keys()) if (!seen.has(location)) unnamed.delete(location);
}
