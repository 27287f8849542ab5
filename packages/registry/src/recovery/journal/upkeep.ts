// The long tasks of the journal. Each yields often, so that new changes are written meanwhile.

import { isDeepStrictEqual } from "node:util";
import { IoError, trustedTime } from "@sampan/env";
import {
  cutoffMs,
  hasRows,
  parseBlobLocation,
  readReasonToWait,
  snapshotPerRead,
  withSnapshot,
} from "../../base/index.ts";
import {
  comparisons,
  hasPurgesLeft,
  journalNotes,
  locationOwners,
  type Note,
  noteForJournal,
} from "../../content/index.ts";
import { commit } from "../target.store.ts";
import {
  asRows,
  type Branch,
  changeState,
  readState,
  reportFault,
  startRun,
  withRun,
  writeIndex,
  writeRun,
} from "./branch.ts";
import { type Fill, hasPurge, type Row } from "./entries.core.ts";
import { branchOf, indexName, partsIn, partsOf, runOf } from "./format.ts";
import { afterFill, entryAcrossBranches, newerRow } from "./precedence.core.ts";
import { type JournalFault, merge, openJournal, readFile, readParts } from "./reader.ts";
import { scanEntries } from "./records.store.ts";
import { indexOf, needsFill, runsToMerge, withFillRequest } from "./state.core.ts";

export type Steps = AsyncGenerator<void, void>;

/** A deletion matters only to a rebuild on metadata that is older. */
const deletionKeptMs = 90 * 24 * 3_600_000;
const notesTogether = 500;
/** Compaction leaves the last space of a disk to the metadata store and to new changes. */
const freeBytesMin = 4 * 1024 * 1024;

/** Replaces some runs by one. A fill replaces all, and adds every record of the metadata store. */
export async function* compact(branch: Branch): Steps {
  const { env, blobs } = branch;
  const { sideFiles } = blobs;
  const start = await startRun(branch);
  const fill = needsFill(start)
    ? { run: start.lastRun, startedMs: env.clock.now(), hasLabels: true }
    : null;
  const inputs = fill === null ? runsToMerge(start.runs) : start.runs;
  const faults: JournalFault[] = [];
  const source = { sideFiles, onFault: (fault: JournalFault) => faults.push(fault) };
  const stored = readParts(source, inputs.flatMap(partsOf));
  const rows = fill === null ? stored : filled(branch, stored, fill);
  const run = yield* writeRun(branch, start.lastRun, whileSpaceLasts(branch, rows));
  if (fill === null && faults[0] !== undefined) return reportFault(branch, faults[0]);
  const { runs } = await changeState(branch, (state) => {
    const names = new Set(state.runs.map(({ name }) => name));
    if (names.has(run.name)) return state;
    if (state.fill?.run !== start.fill?.run || inputs.some(({ name }) => !names.has(name))) {
      throw new IoError("unavailable", "another registry has compacted the journal");
    }
    const changed = { ...state, runs: withRun(state.runs, run, inputs) };
    if (fill === null) return changed;
    // A gap that has opened since the start requests another fill, and may hide a label from this one.
    const hasLabels = fill.run > state.fillAfter || state.fill?.hasLabels === true;
    return { ...changed, fill: { ...fill, hasLabels }, deletions: 0 };
  });
  await writeIndex(branch);
  // This includes the parts that a crashed writer has left.
  const kept = new Set(runs.map(({ name }) => name));
  for (const part of partsIn(branch.files, branch.name)) {
    if (kept.has(runOf(part))) continue;
    await sideFiles.delete("journal", part);
    yield;
  }
}

async function* filled(
  branch: Branch,
  stored: AsyncGenerator<Row>,
  fill: Fill,
): AsyncGenerator<Row> {
  const entries = scanEntries(snapshotPerRead(branch.store), fill.startedMs);
  const current = asRows(entries, fill.run);
  // A deletion also hides the object in earlier branches.
  const expiredMs =
    earlierFiles(branch).length > 0 ? 0 : cutoffMs(branch.env.clock, deletionKeptMs);
  // A tag may have moved to a manifest that the scan had already passed. It keeps its entry here, and
  // the next run writes it together with that manifest.
  const moved: Note[] = [];
  function combine(old: Row, found: Row): Row {
    const [was, is] = [old.entry, found.entry];
    if (was.type !== "tag" || is.type !== "tag" || was.digest === is.digest) {
      return newerRow(old, found);
    }
    moved.push({ type: "tag", repository: is.repository, tag: is.tag });
    return { ...found, entry: was };
  }
  for await (const newest of merge([stored, current], (rows) => rows.reduce(combine))) {
    const tag = moved.pop();
    if (tag !== undefined)
      await commit(branch.store, "update the journal", async (to) => noteForJournal(to, tag));
    const row = afterFill(newest, fill);
    if (row === null) continue;
    const { entry } = row;
    // A backup of any age may have the purged manifest.
    if (entry.type !== "deletion" || hasPurge(entry) || entry.deletedMs >= expiredMs) yield row;
  }
}

async function* whileSpaceLasts({ blobs }: Branch, rows: AsyncIterable<Row>): AsyncGenerator<Row> {
  let count = 0;
  for await (const row of rows) {
    const space = ++count % 1_000 === 0 ? await blobs.space() : null;
    if (space !== null && space.freeBytes < freeBytesMin) {
      throw new IoError("disk-full", "no space to compact the journal");
    }
    yield row;
  }
}

/** Reads every file of the branch. It rewrites a wrong index, and requests a fill for a lost part. */
export async function* verify(branch: Branch): Steps {
  const { sideFiles } = branch.blobs;
  const expected = indexOf(await readState(branch));
  const [index] = await readFile({ sideFiles, onFault: () => undefined }, indexName(branch.name));
  if (!isDeepStrictEqual(index, expected)) await writeIndex(branch);
  const faults: JournalFault[] = [];
  for (const part of expected.runs.flatMap(partsOf)) {
    await readFile({ sideFiles, onFault: (fault) => faults.push(fault) }, part);
    if (faults[0] !== undefined) return reportFault(branch, faults[0]);
    yield;
  }
}

/** Only a fill drops old deletions, and a quiet registry would take years to need one. */
export async function expireDeletions(branch: Branch): Promise<void> {
  const { fill, deletions } = await readState(branch);
  if (fill === null || deletions === 0) return;
  const isDue = trustedTime(branch.env.clock).isDue(
    fill.startedMs + deletionKeptMs,
    deletionKeptMs,
  );
  if (isDue) await changeState(branch, withFillRequest);
}

function earlierFiles({ files, name }: Branch): string[] {
  return files.filter((file) => branchOf(file) < name);
}

/** Deletes the earlier branches, once they can bring nothing back. Returns false if they stay. */
export async function* retire(branch: Branch): AsyncGenerator<void, boolean> {
  const { store, blobs } = branch;
  const files = earlierFiles(branch);
  if (files.length === 0) return true;
  const mayDelete = async () =>
    !needsFill(await readState(branch)) &&
    !hasPurgesLeft(await withSnapshot(store, (reader) => comparisons.get(reader, null))) &&
    (await withSnapshot(store, (reader) => readReasonToWait(reader, "deletes-blobs"))) === null &&
    (await blobs.mayDelete?.()) !== false;
  if (!(await mayDelete())) return false;
  for (const file of files) {
    if (await namesUnknownBlob(branch, file)) return false;
    yield;
  }
  if (!(yield* carryPurges(branch))) return false;
  for (const file of files) {
    if (!(await mayDelete())) return false;
    await blobs.sideFiles.delete("journal", file);
    yield;
  }
  return true;
}

/**
 * Leaves a note for each purge that only earlier branches have, so that the next run writes it. Returns
 * true if there is none, and if no purged manifest has come back with older metadata.
 */
async function* carryPurges(branch: Branch): AsyncGenerator<void, boolean> {
  const hasNotes = await withSnapshot(branch.store, (at) => hasRows(at, journalNotes.range()));
  const journal = await openJournal(branch.blobs.sideFiles);
  const own = journal.branches.findIndex(({ name }) => name === branch.name);
  const notes: Note[] = [];
  const writeNotes = (page: readonly Note[]) =>
    commit(branch.store, "update the journal", async (to) => {
      for (const note of page) noteForJournal(to, note);
    });
  let isDone = true;
  let count = 0;
  for await (const rows of journal.objects()) {
    if (++count % 5_000 === 0) yield;
    const entry = entryAcrossBranches(rows, Number.POSITIVE_INFINITY);
    if (entry === null || !hasPurge(entry)) continue;
    if (rows.some((row) => row.branch === own && hasPurge(row.entry))) continue;
    // The notes of the last round may still be waiting, because a run takes only so many.
    if (hasNotes) return false;
    isDone = false;
    if (entry.type !== "deletion" || entry.of.type !== "manifest") continue;
    const { of, deletedMs: purgedMs, endings } = entry;
    notes.push({ ...of, purgedMs, ...(endings && { endings }) });
    if (notes.length === notesTogether) await writeNotes(notes.splice(0));
  }
  if (notes.length > 0) await writeNotes(notes);
  return isDone;
}

/** Returns true if the file describes a blob that is stored, but has no record. */
async function namesUnknownBlob({ store, blobs }: Branch, file: string): Promise<boolean> {
  if (file === indexName(branchOf(file))) return false;
  const rows = await readFile<Row>({ sideFiles: blobs.sideFiles, onFault: () => undefined }, file);
  const locations = rows.flatMap(({ entry }) =>
    entry.type === "blob" ? (parseBlobLocation(entry.location) ?? []) : [],
  );
  while (locations.length > 0) {
    const page = locations.splice(0, 500);
    const isOwned = await withSnapshot(store, (reader) => locationOwners.hasMany(reader, page));
    for (const [index, location] of page.entries()) {
      if (!isOwned[index] && (await blobs.stat(location)) !== null) return true;
    }
  }
  return false;
}
