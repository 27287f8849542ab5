// The long tasks of the journal. Each yields often, so that new changes are written meanwhile.

import { isDeepStrictEqual } from "node:util";
import { IoError, trustedTime } from "@sampan/env";
import { parseBlobLocation } from "../../blobs/location.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import { cutoffMs } from "../../meta/ages/ages.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { snapshotPerRead, withSnapshot } from "../../meta/snapshot.ts";
import { afterFill, type Fill, newerRow, type Row, type Subject } from "./entries.core.ts";
import { indexName, partsIn, partsOf, runOf, timelineOf } from "./format.ts";
import { noteForJournal } from "./notes.store.ts";
import { type JournalFault, merge, readFile, readParts } from "./reader.ts";
import { scanEntries } from "./records.store.ts";
import { needsFill, runsToMerge, withFillRequest } from "./state.core.ts";
import {
  asRows,
  changeState,
  commit,
  readState,
  reportFault,
  startRun,
  type Timeline,
  withRun,
  writeIndex,
  writeRun,
} from "./timeline.ts";

export type Steps = AsyncGenerator<void, void>;

/** A deletion matters only to a rebuild on metadata that is older. */
const deletionKeptMs = 90 * 24 * 3_600_000;
/** Compaction leaves the last space of a disk to the metadata store and to new changes. */
const freeBytesMin = 4 * 1024 * 1024;

/** Replaces some runs by one. A fill replaces all, and adds every record of the metadata store. */
export async function* compact(timeline: Timeline): Steps {
  const { env, blobs } = timeline;
  const { sideFiles } = blobs;
  const start = await startRun(timeline);
  const fill = needsFill(start) ? { run: start.lastRun, startedMs: env.clock.now() } : null;
  const inputs = fill === null ? runsToMerge(start.runs) : start.runs;
  const faults: JournalFault[] = [];
  const source = { sideFiles, onFault: (fault: JournalFault) => faults.push(fault) };
  const stored = readParts(source, inputs.flatMap(partsOf));
  const rows = fill === null ? stored : filled(timeline, stored, fill);
  const run = yield* writeRun(timeline, start.lastRun, whileSpaceLasts(timeline, rows));
  if (fill === null && faults[0] !== undefined) return reportFault(timeline, faults[0]);
  const { runs } = await changeState(timeline, (state) => {
    const names = new Set(state.runs.map(({ name }) => name));
    if (names.has(run.name)) return state;
    if (state.fill?.run !== start.fill?.run || inputs.some(({ name }) => !names.has(name))) {
      throw new IoError("unavailable", "another registry has compacted the journal");
    }
    const changed = { ...state, runs: withRun(state.runs, run, inputs) };
    return fill === null ? changed : { ...changed, fill, deletions: 0 };
  });
  await writeIndex(timeline);
  // This includes the parts that a crashed writer has left.
  const kept = new Set(runs.map(({ name }) => name));
  for (const part of partsIn(timeline.files, timeline.name)) {
    if (kept.has(runOf(part))) continue;
    await sideFiles.delete("journal", part);
    yield;
  }
}

async function* filled(
  timeline: Timeline,
  stored: AsyncGenerator<Row>,
  fill: Fill,
): AsyncGenerator<Row> {
  const entries = scanEntries(snapshotPerRead(timeline.store), fill.startedMs);
  const current = asRows(entries, fill.run);
  // A deletion also hides the object in earlier timelines.
  const expiredMs =
    earlierFiles(timeline).length > 0 ? 0 : cutoffMs(timeline.env.clock, deletionKeptMs);
  // A tag may have moved to a manifest that the scan had already passed. It keeps its entry here, and
  // the next run writes it together with that manifest.
  const moved: Subject[] = [];
  function combine(old: Row, found: Row): Row {
    const [was, is] = [old.entry, found.entry];
    if (was.type !== "tag" || is.type !== "tag" || was.digest === is.digest) {
      return newerRow(old, found);
    }
    moved.push({ type: "tag", repository: is.repository, tag: is.tag });
    return { ...found, entry: was };
  }
  for await (const newest of merge([stored, current], combine)) {
    const tag = moved.pop();
    if (tag !== undefined) await commit(timeline.store, async (to) => noteForJournal(to, tag));
    const row = afterFill(newest, fill);
    if (row === null) continue;
    if (row.entry.type !== "deletion" || row.entry.deletedMs >= expiredMs) yield row;
  }
}

async function* whileSpaceLasts(
  { blobs }: Timeline,
  rows: AsyncIterable<Row>,
): AsyncGenerator<Row> {
  let count = 0;
  for await (const row of rows) {
    const space = ++count % 1_000 === 0 ? await blobs.space() : null;
    if (space !== null && space.freeBytes < freeBytesMin) {
      throw new IoError("disk-full", "no space to compact the journal");
    }
    yield row;
  }
}

/** Reads every file of the timeline. It rewrites a wrong index, and requests a fill for a lost part. */
export async function* verify(timeline: Timeline): Steps {
  const { sideFiles } = timeline.blobs;
  const { runs, fill } = await readState(timeline);
  const [index] = await readFile({ sideFiles, onFault: () => undefined }, indexName(timeline.name));
  if (!isDeepStrictEqual(index, { runs, fill })) await writeIndex(timeline);
  const faults: JournalFault[] = [];
  for (const part of runs.flatMap(partsOf)) {
    await readFile({ sideFiles, onFault: (fault) => faults.push(fault) }, part);
    if (faults[0] !== undefined) return reportFault(timeline, faults[0]);
    yield;
  }
}

/** Only a fill drops old deletions, and a quiet registry would take years to need one. */
export async function expireDeletions(timeline: Timeline): Promise<void> {
  const { fill, deletions } = await readState(timeline);
  if (fill === null || deletions === 0) return;
  const isDue = trustedTime(timeline.env.clock).isDue(
    fill.startedMs + deletionKeptMs,
    deletionKeptMs,
  );
  if (isDue) await changeState(timeline, withFillRequest);
}

export function earlierFiles({ files, name }: Timeline): string[] {
  return files.filter((file) => timelineOf(file) < name);
}

/** Deletes the earlier timelines, once they can bring nothing back. Returns false if they stay. */
export async function* retire(timeline: Timeline): AsyncGenerator<void, boolean> {
  const { store, blobs } = timeline;
  const files = earlierFiles(timeline);
  if (files.length === 0) return true;
  const mayDelete = async () =>
    !needsFill(await readState(timeline)) &&
    (await withSnapshot(store, readEpoch)).loss === null &&
    (await blobs.mayDelete?.()) !== false;
  if (!(await mayDelete())) return false;
  for (const file of files) {
    if (await namesUnknownBlob(timeline, file)) return false;
    yield;
  }
  for (const file of files) {
    if (!(await mayDelete())) return false;
    await blobs.sideFiles.delete("journal", file);
    yield;
  }
  return true;
}

/** Returns true if the file describes a blob that is stored, but has no record. */
async function namesUnknownBlob({ store, blobs }: Timeline, file: string): Promise<boolean> {
  if (file === indexName(timelineOf(file))) return false;
  const rows = await readFile<Row>({ sideFiles: blobs.sideFiles, onFault: () => undefined }, file);
  const locations = rows.flatMap(({ entry }) =>
    entry.type === "blob" ? (parseBlobLocation(entry.location) ?? []) : [],
  );
  while (locations.length > 0) {
    const page = locations.splice(0, 500);
    const owners = await withSnapshot(store, (reader) =>
      reader.getMany(page.map(locationOwners.key)),
    );
    for (const [index, location] of page.entries()) {
      if (owners[index] === null && (await blobs.stat(location)) !== null) return true;
    }
  }
  return false;
}
