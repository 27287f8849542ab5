// Makes the metadata what the journal of the blob store describes, and keeps what users have changed since:
//
//   `beginRebuild` → the installation or migration of a start → `rebuild`
//
// `rebuild` first replays the journal, which closes projects and frees the names of deleted objects,
// and then adds.
// Every step can be repeated, so an interrupted rebuild resumes when it is run again. It deletes no blob,
// and leaves a loss of commits undecided, because the journal may lack the last minute.

import { type Env, skewMsMax } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { type BlobStore, projectRecords, readEpoch } from "../../base/index.ts";
import { putLoss as putPullLoss } from "../../content/index.ts";
import { keyOf, objectOf } from "../journal/entries.core.ts";
import { type Journal, openJournal } from "../journal/reader.ts";
import { recordLoss } from "../lost-commits/decision.ts";
import { enterEpoch } from "../lost-commits/stores.ts";
import { finishBegunDeletions, type OnRepeated } from "../replay/deletions.ts";
import { replay } from "../replay/replay.ts";
import { dryRunTarget, storeTarget, type Target } from "../target.store.ts";
import { BlobTable } from "./blob-table.ts";
import { readRecentDeletions } from "./deletions.store.ts";
import { isRebuilding, markIfEmpty, rebuildMarker } from "./marker.store.ts";
import { Owners, unknownMs } from "./owners.core.ts";
import { Pass, type PassDeps } from "./pass.ts";
import { adoptLibrary, library, rebuildActor } from "./projects.store.ts";
import { emptyReport, omit, type RebuildReport } from "./report.core.ts";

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
  await finishBegunDeletions(env, stores.store);
  const rebuilt = await applyJournal(env, { ...stores, target, wasEmpty }, options);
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
  return applyJournal(env, { store, target, blobs, wasEmpty }, options);
}

interface Destination extends Pick<PassDeps, "target" | "blobs">, Pick<Rebuilt, "wasEmpty"> {
  readonly store: Store | null;
}

async function applyJournal(
  env: Env,
  { store, target, blobs, wasEmpty }: Destination,
  options: RebuildOptions,
): Promise<Rebuilt> {
  const { clock } = env;
  const futureMs = clock.now() + skewMsMax;
  const report = emptyReport();
  const deletions = await readRecentDeletions(target.read, futureMs);
  const gone = new Set<string>();
  const request = {
    target,
    actor: rebuildActor,
    futureMs,
    gone,
    labelledMs: deletions.labelledMs,
    wasEmpty,
  };
  const onRepeated: OnRepeated = (outcome, line) => {
    if (outcome === "purged") report.purged += 1;
    else omit(report, outcome, line);
  };
  // This comes before any image is added, so that older metadata never publishes a private one.
  if (store !== null) await replay(env, { store, blobs }, { ...options, request, onRepeated });
  const journal = await openJournal(blobs.sideFiles, futureMs);
  const { hasLabels } = journal;
  if (!hasLabels) await target.write((transaction) => holdRules(transaction, clock.now()));
  const owners = await readOwners(journal, target, gone);
  const libraryMs = owners.entriesOf(library)[0]?.createdMs ?? (wasEmpty ? unknownMs : null);
  if (
    libraryMs !== null &&
    (await target.write((transaction) => adoptLibrary(transaction, libraryMs, clock.now())))
  ) {
    owners.addStored(library, libraryMs);
    report.added.projects += 1;
  }
  const deps = {
    ...options,
    clock,
    target,
    blobs,
    journal,
    owners,
    deletions,
    table: new BlobTable(),
    labelIds: new Map<number, number>(),
    report,
    isSilent: wasEmpty,
  };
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

/** `gone` has the keys of the projects that the replay has deleted, which a dry run still finds. */
async function readOwners(
  journal: Journal,
  target: Target,
  gone: ReadonlySet<string>,
): Promise<Owners> {
  const owners = new Owners();
  for await (const rows of journal.objects()) {
    // Projects come first.
    if (rows.some(({ entry }) => objectOf(entry).type !== "project")) break;
    for (const { entry, branch } of rows) owners.add(entry, branch);
  }
  const pages = projectRecords.readable.pages(target.read, projectRecords.range(), {
    limit: 1_000,
  });
  for await (const page of pages) {
    for (const { value } of page) {
      if (!gone.has(keyOf({ type: "project", project: value.name })))
        owners.addStored(value.name, value.createdMs);
    }
  }
  return owners;
}
