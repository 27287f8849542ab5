// The GARBAGE_COLLECTION job. Space is freed in the background anyway (collect.job.ts); this job
// runs the collector now, reports what was freed, and can delete untagged images. It needs neither
// read-only mode nor downtime.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type Attributes,
  cutoffMs,
  isReadOnly,
  type JobContext,
  type JobKind,
  withSnapshot,
} from "../../base/index.ts";
import { awaitInventory } from "../running/listening.job.ts";
import { explainProtection, type Protection } from "../running/protection.store.ts";
import { hasTrash } from "../trash/entries/capture.store.ts";
import { listOldestEntries } from "../trash/entries/search.store.ts";
import type { Collector, Freed } from "./collect.job.ts";
import { garbageCollection } from "./collect.job.ts";
import { countWork, type StageStatus } from "./collection-status.store.ts";
import { manifestName } from "./untagged.store.ts";
import { deleteUntagged, estimateUntagged } from "./untagged.ts";

/** The job waits for a grace period up to this long, so that one run frees what it found. */
const graceWaitMsMax = 30_000;
/** Extra wait for the collector's minimum delay between mark and delete, and its 1 s poll. */
const collectorLagMs = 15_000;
const pollMs = 500;

export interface GarbageCollectionDeps {
  readonly store: Store;
  readonly collector: Collector;
}

export function createGarbageCollection(
  deps: GarbageCollectionDeps,
  options: { readonly graceMs: number },
): JobKind {
  return {
    name: garbageCollection,
    effects: (parameters) =>
      readParameters(parameters).dryRun ? "none" : ["deletes-blobs", "deletes-by-rule"],
    runsMax: 1,
    hasLongSteps: true,
    triesMax: 1,
    kept: 50,
    async run(context, parameters, signal) {
      const { env, log } = context;
      const wanted = readParameters(parameters);
      const { deleteUntagged: untagged, dryRun } = wanted;
      log.info(`delete untagged images: ${untagged}, dry run: ${dryRun}`);
      const deleted = new Map<RepositoryName, number>();
      const walk = {
        // A manifest pushed within the grace period may be about to be tagged.
        sinceMs: cutoffMs(env.clock, options.graceMs),
        actor: garbageCollection,
        cause: { type: "gc", executionId: context.execution } as const,
        found(manifest: Parameters<typeof manifestName>[0]) {
          deleted.set(manifest.repository, (deleted.get(manifest.repository) ?? 0) + 1);
          log.info(`${dryRun ? "would delete" : "deleted"} untagged ${manifestName(manifest)}`);
        },
        spared(manifest: Parameters<typeof manifestName>[0], untilMs: number) {
          const until = new Date(untilMs).toISOString();
          log.warn(`untagged ${manifestName(manifest)} was restored and is kept until ${until}`);
        },
        kept: (manifest: Parameters<typeof manifestName>[0], protection: Protection) =>
          log.info(`untagged ${manifestName(manifest)} is kept: ${explainProtection(protection)}`),
      };
      if (untagged) await awaitInventory(context, deps.store, signal);
      const oldest = await withSnapshot(deps.store, (at) => listOldestEntries(at, { limit: 1 }));
      if (oldest.length > 0)
        log.info("artifacts in the recycle bin stay until they expire or are purged");
      const walkDeps = { env, store: deps.store, signal };
      if (dryRun) {
        const estimate = untagged ? await estimateUntagged(walkDeps, walk) : nothing;
        await reportUntagged(deps.store, context, deleted);
        report(context, await withWaiting(deps.store, estimate), dryRun);
        return;
      }
      const before = deps.collector.freed;
      if (await isReadOnly(deps.store))
        log.warn("the registry is in read-only mode; nothing is deleted");
      else if (untagged) await deleteUntagged(walkDeps, walk);
      await reportUntagged(deps.store, context, deleted);
      await collect(env, deps, { graceMs: options.graceMs, signal });
      report(context, difference(deps.collector.freed, before), dryRun);
      await tellWaiting(deps.store, context, options.graceMs);
    },
  };
}

const nothing = { manifests: 0, blobs: 0, bytes: 0 };

/** As in Harbor, untagged images are deleted unless `delete_untagged` is false. */
function readParameters(parameters: Attributes) {
  return {
    deleteUntagged: parameters["delete_untagged"] !== false,
    dryRun: parameters["dry_run"] === true,
  };
}

/** Runs rounds until nothing is due. With a short grace period, also waits for the delete phase. */
async function collect(
  env: Env,
  { store, collector }: GarbageCollectionDeps,
  { graceMs, signal }: { readonly graceMs: number; readonly signal: AbortSignal },
): Promise<void> {
  const { clock } = env;
  const waitsForGrace = graceMs <= graceWaitMsMax;
  const untilMs = clock.monotonic() + (waitsForGrace ? graceMs + collectorLagMs : 0);
  for (;;) {
    signal.throwIfAborted();
    if (await collector.round(signal)) continue;
    if (clock.monotonic() >= untilMs || (await isDone(store))) return;
    await clock.sleep(pollMs, signal);
  }
}

async function isDone(store: Store): Promise<boolean> {
  const { freed, condemned } = await waiting(store);
  return sizeOf(freed) + sizeOf(condemned) === 0;
}

const sizeOf = ({ links, blobs, manifests }: StageStatus) => links + blobs + manifests;

async function waiting(store: Store) {
  return withSnapshot(store, async (snapshot) => {
    return {
      freed: await countWork(snapshot, "freed"),
      condemned: await countWork(snapshot, "condemned"),
    };
  });
}

type Sum = Pick<Freed, "manifests" | "blobs" | "bytes">;

function difference(after: Freed, before: Freed): Sum {
  return {
    manifests: after.manifests - before.manifests,
    blobs: after.blobs - before.blobs,
    bytes: after.bytes - before.bytes,
  };
}

/** Adds the items that are already queued for the collector. */
async function withWaiting(store: Store, { manifests, blobs, bytes }: Sum): Promise<Sum> {
  const { freed, condemned } = await waiting(store);
  return {
    manifests: manifests + freed.manifests + condemned.manifests,
    blobs: blobs + freed.blobs + condemned.blobs,
    bytes: bytes + freed.bytes + condemned.bytes,
  };
}

function report({ log, report }: JobContext, sum: Sum, dryRun: boolean): void {
  const { manifests, blobs, bytes } = sum;
  const verb = dryRun ? "would free" : "freed";
  log.info(`${verb} ${bytes} bytes: ${blobs} blobs and ${manifests} manifests`);
  report({ freed_space: bytes, purged_blobs: blobs, purged_manifests: manifests });
}

/** The counts of what was freed lack the manifests that wait in a recycle bin or for the grace period. */
async function reportUntagged(
  store: Store,
  { report }: JobContext,
  deleted: ReadonlyMap<RepositoryName, number>,
): Promise<void> {
  if (deleted.size === 0) return;
  const counts = { untagged_manifests: 0, trashed_manifests: 0 };
  for (const [repository, count] of deleted) {
    counts.untagged_manifests += count;
    if (await withSnapshot(store, (reader) => hasTrash(reader, repository)))
      counts.trashed_manifests += count;
  }
  report(counts);
}

/** Reports what is still in its grace period, to explain a run that freed nothing. */
async function tellWaiting(
  store: Store,
  { log, report }: JobContext,
  graceMs: number,
): Promise<void> {
  const { condemned } = await waiting(store);
  const count = sizeOf(condemned);
  const { bytes } = condemned;
  report({ waiting_space: bytes });
  if (count === 0) return;
  const minutes = Math.ceil(graceMs / 60_000);
  log.info(
    `${count} more items (${bytes} bytes) will be deleted automatically within ${minutes} minutes`,
  );
}
