// Works out what purging the oldest entries of the recycle bins would free, before any is purged.

import { type Env, errorMessage, skewMsMax } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { isUnreadable, withSnapshot } from "../../../base/index.ts";
import { readBlobUses } from "../../blobs/blob-uses.ts";
import { locateBlobs } from "../../manifests/batch-lookups.ts";
import { isEntryProtected } from "../../running/in-use.store.ts";
import { isCatchingUp } from "../../running/listening.store.ts";
import { type EntryOf, idPrefixAt } from "../entries/keys.store.ts";
import { findEntry, membersOf } from "../entries/records.store.ts";
import { isInOrder, readEntryAge } from "../period/entry-age.ts";
import { readMinAgeMs, readTrashPeriod } from "../period/period.store.ts";
import { listByAge } from "./eviction.store.ts";
import { listSoleHolders } from "./usage.store.ts";

/** A blob, and the entries that must all go to free it. */
export interface PurgeStep {
  readonly entries: readonly EntryOf[];
  readonly bytes: number;
}

/** A plan ends when its steps name this many entries, even if it frees too little. */
const plannedMax = 500_000;

/** Returns steps that free `wantedBytes`, or all steps that the minimum age allows, oldest first. */
export async function planPurge(
  env: Env,
  store: Store,
  wantedBytes: number,
): Promise<{ steps: PurgeStep[]; bytes: number }> {
  const minAgeMs = await withSnapshot(store, readMinAgeMs);
  const period = await withSnapshot(store, (reader) => readTrashPeriod(reader, null));
  const plan = { steps: [] as PurgeStep[], bytes: 0 };
  const isYoung = async ({ id }: EntryOf) =>
    (await readEntryAge(env.clock, store, period, id)) < minAgeMs;
  if (await withSnapshot(store, isCatchingUp)) return plan;
  /** The IDs of the entries with a protected image. A step names only entries that were read before. */
  const running = new Set<string>();
  let planned = 0;
  let hasSkipped = false;
  for (let after: EntryOf | null = null; ; await env.clock.sleep(0)) {
    const entries: EntryOf[] = await withSnapshot(store, (reader) => listByAge(reader, after));
    if (entries.length === 0) return plan;
    for (const entry of entries) {
      if (plan.bytes >= wantedBytes || planned >= plannedMax) return plan;
      after = entry;
      if (await isYoung(entry)) {
        hasSkipped = true;
        if (!isInOrder(env.clock, period, entry.id, minAgeMs)) continue;
        // Only entries with a time in the future can still be old enough.
        after = { projectId: 0, id: idPrefixAt(env.clock.now() + skewMsMax + 1) };
        break;
      }
      const steps = await withSnapshot(store, (reader) => stepsOf(reader, entry)).catch(
        skipUnreadable(env),
      );
      if (steps === "running") {
        running.add(entry.id);
        continue;
      }
      for (const step of steps ?? []) {
        if (step.entries.some(({ id }) => running.has(id))) continue;
        if (hasSkipped && (await Promise.all(step.entries.map(isYoung))).includes(true)) continue;
        plan.steps.push(step);
        plan.bytes += step.bytes;
        planned += step.entries.length;
      }
    }
  }
}

/** A blob counts for the last entry that holds it, so a step names only entries up to this one. */
async function stepsOf(reader: Reader, entry: EntryOf): Promise<PurgeStep[] | "running"> {
  const listed = await findEntry(reader, entry);
  if (listed === null) return [];
  if (await isEntryProtected(reader, listed)) return "running";
  const digests = new Set<Digest>();
  for await (const { blobs } of membersOf(reader, entry))
    for (const digest of blobs) digests.add(digest);
  const uses = await readBlobUses(reader, digests);
  const steps: PurgeStep[] = [];
  for (const digest of digests) {
    const use = uses.get(digest);
    if (use?.linking.size !== 0 || use.isLeased) continue;
    const entries = await listSoleHolders(reader, digest, entry);
    if (entries.length === 0) continue;
    steps.push({ entries, bytes: (await locateBlobs(reader, [digest]))[0]?.bytes ?? 0 });
  }
  return steps;
}

/** Returns the entries of the first steps that free `bytes`, oldest first. */
export function entriesToFree(steps: readonly PurgeStep[], bytes: number): EntryOf[] {
  const chosen = new Map<string, EntryOf>();
  let leftBytes = bytes;
  for (const step of steps) {
    if (leftBytes <= 0) break;
    for (const entry of step.entries) chosen.set(entry.id, entry);
    leftBytes -= step.bytes;
  }
  return [...chosen.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Keeps one damaged entry from blocking the others. */
export const skipUnreadable =
  (env: Env) =>
  (error: unknown): null => {
    if (!isUnreadable(error)) throw error;
    env.log.warn("skipped an unreadable entry of the recycle bin", { error: errorMessage(error) });
    return null;
  };
