// Adds what the journal of the blob store describes to the metadata:
//
//   `beginRebuild` → the installation or migration of a start → `rebuild`
//
// Every step can be repeated, so an interrupted rebuild resumes when it is run again. It deletes no blob,
// and leaves a loss of commits undecided, because the journal may lack the last minute.

import { type Env, skewMsMax } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import { readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { type EntryFilter, type Journal, openJournal } from "../journal/reader.ts";
import { recordLoss } from "../lost-commits/decision.ts";
import { enterEpoch } from "../lost-commits/entry.ts";
import { projectRecords } from "../projects/tables.store.ts";
import { putLoss as putPullLoss } from "../pulls/counters.store.ts";
import { BlobTable } from "./blob-table.ts";
import { readRecentDeletions } from "./deletions.store.ts";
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
  const rebuilt = await addJournal(env, { target, blobs: stores.blobs, wasEmpty }, options);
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
  return addJournal(env, { target, blobs, wasEmpty: await target.write(markIfEmpty) }, options);
}

async function addJournal(
  { clock }: Env,
  { target, blobs, wasEmpty }: Pick<PassDeps, "target" | "blobs"> & Pick<Rebuilt, "wasEmpty">,
  options: RebuildOptions,
): Promise<Rebuilt> {
  const report = emptyReport();
  const futureMs = clock.now() + skewMsMax;
  const journal = await openJournal(blobs.sideFiles, futureMs);
  const owners = await readOwners(journal, target);
  const libraryMs = owners.firstEntry(library)?.createdMs ?? (wasEmpty ? unknownMs : null);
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
    report,
    isSilent: wasEmpty,
  };
  for (let pass = 0; owners.hasPass(pass); pass += 1) await new Pass(deps, pass).run();
  for (const { file, problem } of journal.faults()) omit(report, `journal-${problem}`, file);
  return { ...report, wasEmpty, isJournalFilled: journal.isFilled };
}

async function readOwners(journal: Journal, target: Target): Promise<Owners> {
  const owners = new Owners();
  const takeProjects: EntryFilter = (entry, branch) => {
    if (entry.type === "project") owners.addEntry(entry, branch);
    return (entry.type === "deletion" ? entry.of : entry).type !== "project";
  };
  // Projects come first, so each branch has shown all of them when another entry arrives.
  await journal.entries(takeProjects).next();
  for await (const page of scanPages(target.read, projectRecords.range(), { limit: 1_000 })) {
    for (const { value } of page) {
      const project = readable(value, projectRecords.decode);
      if (project !== null) owners.addStored(project.name, project.createdMs);
    }
  }
  return owners;
}
