// Ends a loss if the journal covers all lost commits, and the store has everything that it describes.

import type { Env } from "@sampan/env";
import { type Epoch, projectOf, type Read, snapshotPerRead } from "../../base/index.ts";
import type { Comparison, Cut, Subject } from "../../content/index.ts";
import {
  nameOf,
  objectOf,
  type Row,
  type StoredEntry,
  subjectOf,
} from "../journal/entries.core.ts";
import { readEntries } from "../journal/records.store.ts";
import { dismissLoss } from "../lost-commits/decision.ts";
import { changedLabels, isKept } from "./difference.core.ts";
import { type ComparisonDeps, openLostRows } from "./lost-rows.ts";
import { advance, whileUnchanged } from "./progress.store.ts";

/**
 * Returns why the loss stays, or null if it has ended. The comparison stops at the first difference, and
 * the next call continues there, so it finds that a rebuild has brought everything back.
 */
export async function endHarmlessLoss(
  env: Env,
  deps: ComparisonDeps,
  { epoch, comparison }: { readonly epoch: Epoch; readonly comparison: Comparison },
  signal: AbortSignal,
): Promise<string | null> {
  const { store } = deps;
  const { cut } = comparison;
  const lastTs = comparison.epoch === epoch.id ? epoch.loss?.lastTs : undefined;
  if (lastTs === undefined) return "the last lost commit is unknown";
  const lost = await openLostRows(deps, cut);
  const [branch, later] = lost.branches;
  // Only the timestamps of one unbroken history can be compared.
  if (branch?.name !== cut.branch || later !== undefined) {
    return "the lost commits are not in one branch of the journal";
  }
  if (!branch.hasLabels) return "the journal may lack labels and changes of rules";
  if (BigInt((await branch.readCoveredTs(cut.run)) ?? -1) < BigInt(lastTs)) {
    return "the journal lacks the last commits, or one of its recent files";
  }
  const hasFaults = (): boolean => lost.journal.faults().length > 0;
  for await (const { objects, lastKey } of lost.pages(comparison.after)) {
    signal.throwIfAborted();
    if (objects.length === 0) continue;
    const missed = await findMissed(snapshotPerRead(store), objects.flat(), cut);
    // A key that has been passed is not read again, so the rows of a lost file must not be passed.
    if (hasFaults()) break;
    if (missed !== undefined) return `the store lacks a change of ${nameOf(objectOf(missed))}`;
    await advance(store, comparison, async () => ({ after: lastKey }));
  }
  if (hasFaults()) return "a file of the journal is lost";
  const hasEnded = await whileUnchanged(store, comparison, (it) => dismissLoss(it, epoch));
  if (!hasEnded) return "the loss has changed during the comparison";
  env.log.info(
    "the journal shows that the store lacks no image, label or rule; the hold has ended",
  );
  return null;
}

async function findMissed(
  read: Read,
  page: readonly Row[],
  cut: Cut,
): Promise<StoredEntry | undefined> {
  const objects = [];
  for (const { entry } of page) {
    if (entry.type === "unreadable") return entry;
    if (entry.type === "rule") {
      if (entry.seq === undefined || entry.seq > cut.seq) return entry;
    } else if (entry.type !== "blob") {
      objects.push({ entry, subject: entry.type === "deletion" ? entry.of : subjectOf(entry) });
    }
  }
  const stored = await readAll(
    read,
    objects.map(({ subject }) => subject),
  );
  for (const [at, { entry, subject }] of objects.entries()) {
    const current = stored[at] ?? { type: "unreadable", of: subject };
    const changed = changedLabels(entry, current).map((id): Subject => ({ type: "label", id }));
    // A manifest keeps the IDs of deleted labels.
    if ((await readAll(read, changed)).some(({ type }) => type !== "deletion")) return entry;
    if (!isKept(entry, current) && !(await isFetchedAgain(read, entry))) return entry;
  }
  return undefined;
}

/** A proxy cache loses nothing with an image that it can fetch again. */
async function isFetchedAgain(read: Read, entry: StoredEntry): Promise<boolean> {
  if (!("repository" in entry) || ("labels" in entry && entry.labels?.length !== 0)) return false;
  const project = projectOf(entry.repository);
  const [cache] = await readAll(read, project === null ? [] : [{ type: "project", project }]);
  return cache?.type === "project" && cache.kind === "proxy-cache" && cache.keepsDeleted !== true;
}

async function readAll(read: Read, subjects: readonly Subject[]): Promise<StoredEntry[]> {
  return await Array.fromAsync(readEntries(read, subjects, 0));
}
