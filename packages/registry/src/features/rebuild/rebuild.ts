// Makes the metadata what the journal of the blob store describes, and keeps what users have changed since:
//
//   `beginRebuild` → the installation or migration of a start → `rebuild`
//
// `rebuild` first repeats the lost purges and deletions, which frees their names, and then adds.
// Every step can be repeated, so an interrupted rebuild resumes when it is run again. It deletes no blob,
// and leaves a loss of commits undecided, because the journal may lack the last minute.

import { type Env, skewMsMax } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { replay } from "../comparison/replay.ts";
import { type EntryFilter, type Journal, openJournal } from "../journal/reader.ts";
import { recordLoss } from "../lost-commits/decision.ts";
import { enterEpoch } from "../lost-commits/stores.ts";
import { projectRecords } from "../projects/tables.store.ts";
import { putLoss as putPullLoss } from "../pulls/counters.store.ts";
import { BlobTable } from "./blob-table.ts";
import { readRecentDeletions } from "./deletions.store.ts";
import { finishBegunDeletions, LostDeletions } from "./lost-deletions.ts";
import { isRebuilding, markIfEmpty, rebuildMarker } from "./marker.store.ts";
import { Owners, unknownMs } from "./owners.core.ts";
import { Pass, type PassDeps } from "./pass.ts";
import { adoptLibrary, library } from "./projects.store.ts";
import { emptyReport, omit, type RebuildReport } from "./report.core.ts";
import { dryRunTarget, storeTarget, type Target } from "./target.store.ts";

export type RebuildOptions = Pick<PassDeps, "signal" | "onProgress">;

export interface Rebuilt extends RebuildReport {
  /** There was no metadata. Such a rebuild causes no events for its artifacts. */
  readonly wasEmpty: boolean;
  /** False if the journal had not yet described the content from before an upgrade. */
  readonly isJournalFilled: boolean;
  /** False if the journal may lack labels, as when release 0.5.0 has written it. Rules then wait. */
  readonly hasLabels: boolean;
}

export async function beginRebuild(store: Store): Promise<void> {
  await storeTarget(store).write(markIfEmpty);
}

export async function rebuild(
  env: Env,
  stores: { readonly store: Store; readonly blobs: BlobStore },
  options: RebuildOptions,
): Promise<Rebuilt> {
  const target = storeTarget(stores.store);
  const wasEmpty = await target.read(isRebuilding);
  const nowMs = env.clock.now();
  await target.write(async (transaction) => {
    // The journal has no pull times, so retention must not take the images for unused.
    const reason = "the metadata was rebuilt from the blob store";
    await putPullLoss(transaction, { untilMs: nowMs, reason, isCrash: false });
    if (wasEmpty)
      await recordLoss(transaction, {
        noticedMs: nowMs,
        evidence: "it was rebuilt from the blob store",
      });
  });
  await enterEpoch(env, stores);
  const report = emptyReport();
  const onClosed = (line: string) => omit(report, "restricted", line);
  report.purged = await replay(env, stores, { signal: options.signal, isAsked: true, onClosed });
  await finishBegunDeletions(env, stores.store, target);
  const rebuilt = await addJournal(env, { ...stores, target, wasEmpty, report }, options);
  await target.write(async (transaction) => rebuildMarker.delete(transaction, null));
  return rebuilt;
}

/** Returns what `rebuild` would do, and writes nothing. `store` is null if there is no metadata. */
export async function previewRebuild(
  env: Env,
  { store, blobs }: { readonly store: Store | null; readonly blobs: BlobStore },
  options: RebuildOptions,
): Promise<Rebuilt> {
  const target = dryRunTarget(store);
  const wasEmpty = await target.write(markIfEmpty);
  return addJournal(env, { store: null, target, blobs, wasEmpty, report: emptyReport() }, options);
}

interface Destination
  extends Pick<PassDeps, "target" | "blobs" | "report">,
    Pick<Rebuilt, "wasEmpty"> {
  /** Null in a dry run. */
  readonly store: Store | null;
}

async function addJournal(
  env: Env,
  { store, target, blobs, wasEmpty, report }: Destination,
  options: RebuildOptions,
): Promise<Rebuilt> {
  const { clock } = env;
  const futureMs = clock.now() + skewMsMax;
  const journal = await openJournal(blobs.sideFiles, futureMs);
  const { hasLabels } = journal;
  if (!hasLabels) await target.write((transaction) => holdRules(transaction, clock.now()));
  const owners = await readOwners(journal, target);
  const libraryMs = owners.entriesOf(library)[0]?.createdMs ?? (wasEmpty ? unknownMs : null);
  if (
    libraryMs !== null &&
    (await target.write((transaction) => adoptLibrary(transaction, libraryMs, clock.now())))
  ) {
    owners.addStored(library, libraryMs);
    report.added.projects += 1;
  }
  const deletions = await readRecentDeletions(target.read, futureMs);
  const table = new BlobTable();
  const deps = {
    ...options,
    clock,
    target,
    blobs,
    journal,
    owners,
    deletions,
    table,
    labelIds: new Map<number, number>(),
    report,
    isSilent: wasEmpty,
  };
  if (!wasEmpty) await new LostDeletions({ ...deps, env, store, futureMs }).run();
  for (let pass = 0; owners.hasPass(pass); pass += 1) await new Pass(deps, pass).run();
  for (const { file, problem } of journal.faults()) omit(report, `journal-${problem}`, file);
  return { ...report, wasEmpty, isJournalFilled: journal.isFilled, hasLabels };
}

/**
 * Rules must not act on images without their labels, even if an administrator has accepted the loss. A
 * loss without the time of its last commit never ends by itself.
 */
async function holdRules(transaction: Transaction, noticedMs: number): Promise<void> {
  const { loss } = await readEpoch(transaction);
  if (loss !== null && loss.lastTs === undefined) return;
  const evidence = "it was rebuilt from a journal without labels";
  await recordLoss(transaction, { noticedMs, evidence });
}

async function readOwners(journal: Journal, target: Target): Promise<Owners> {
  const owners = new Owners();
  const takeProjects: EntryFilter = (entry, branch) => {
    if (entry.type === "project") owners.addEntry(entry, branch);
    if (entry.type === "deletion" && entry.of.type === "project")
      owners.addDeletion(entry.of.project, entry.deletedMs, branch);
    return (entry.type === "deletion" ? entry.of : entry).type !== "project";
  };
  // Projects come first, so each branch has shown all of them when another entry arrives.
  await journal.entries(takeProjects).next();
  const pages = projectRecords.readable.pages(target.read, projectRecords.range(), {
    limit: 1_000,
  });
  for await (const page of pages) {
    for (const { value } of page) owners.addStored(value.name, value.createdMs);
  }
  return owners;
}
