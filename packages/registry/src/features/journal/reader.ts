// Reads the state that the journal describes. It holds one part of each run in memory.

import type { SideFiles } from "../../blobs/side-files.ts";
import {
  acrossBranches,
  afterFill,
  type JournalEntry,
  keyOf,
  newerRow,
  type Row,
} from "./entries.core.ts";
import {
  branchOf,
  decodeFile,
  indexName,
  isJournalFile,
  partsIn,
  partsOf,
  runOf,
} from "./format.ts";
import type { BranchIndex } from "./state.core.ts";

export interface JournalFault {
  readonly file: string;
  readonly problem: "torn" | "missing";
}

export interface Source {
  readonly sideFiles: SideFiles;
  onFault(fault: JournalFault): void;
}

export interface Journal {
  readonly isEmpty: boolean;
  /** False if no fill has finished, so that content from before the journal may be absent. */
  readonly isFilled: boolean;
  /** About as many as the entries, or more. */
  readonly rows: number;
  /** The faults that have been met so far, each once. */
  faults(): JournalFault[];
  /**
   * Yields one entry for each object: projects, then blobs, repositories, manifests and tags, each by
   * name and digest. A deletion is in the place of its object. Each call reads the files again.
   */
  entries(keep?: EntryFilter): AsyncGenerator<JournalEntry>;
}

/** Sees the entries of each branch before they are combined. The oldest branch is 0. */
export type EntryFilter = (entry: JournalEntry, branch: number) => boolean;

export async function listJournal(sideFiles: SideFiles): Promise<string[]> {
  return (await sideFiles.list("journal")).filter(isJournalFile);
}

/** Reads all branches. A failure of the storage throws. */
export async function openJournal(
  sideFiles: SideFiles,
  futureMs = Number.POSITIVE_INFINITY,
): Promise<Journal> {
  const files = await listJournal(sideFiles);
  const faults = new Map<string, JournalFault>();
  const source: Source = { sideFiles, onFault: (fault) => faults.set(fault.file, fault) };
  const branches: (BranchIndex & { readonly parts: string[] })[] = [];
  for (const branch of new Set(files.map(branchOf))) {
    const [index] = await readFile<BranchIndex>(source, indexName(branch));
    const { runs = [], fill = null } = index ?? {};
    // A part that the index lacks is just as true: its writer stopped before it wrote the index.
    const parts = new Set([...partsIn(files, branch), ...runs.flatMap(partsOf)]);
    branches.push({ runs, fill, parts: [...parts].sort() });
  }

  async function* readBranch(
    { parts, fill }: (typeof branches)[number],
    keep: (entry: JournalEntry) => boolean,
  ): AsyncGenerator<Row> {
    let isWhole = true;
    const onFault = (fault: JournalFault) => {
      isWhole = false;
      source.onFault(fault);
    };
    for await (const row of readParts({ sideFiles, onFault }, parts)) {
      // If a part is lost, an object's absence from the fill does not show that it was deleted.
      const current = isWhole ? afterFill(row, fill) : row;
      if (current === null) continue;
      if (current.entry.type === "unreadable" || keep(current.entry)) yield current;
    }
  }

  return {
    isEmpty: files.length === 0,
    isFilled: branches.some(({ fill }) => fill !== null),
    rows: branches.flatMap(({ runs }) => runs).reduce((sum, { rows }) => sum + rows, 0),
    faults: () => [...faults.values()],
    async *entries(keep = () => true) {
      const streams = branches.map((each, at) => readBranch(each, (entry) => keep(entry, at)));
      for await (const { entry } of merge(streams, (a, b) => acrossBranches(a, b, futureMs))) {
        if (entry.type !== "unreadable") yield entry;
      }
    },
  };
}

/** Returns no lines for a torn or missing file. */
export async function readFile<Line>(source: Source, file: string): Promise<Line[]> {
  const bytes = await source.sideFiles.read("journal", file);
  const lines = bytes && decodeFile<Line>(file, bytes);
  if (lines === null) source.onFault({ file, problem: bytes === null ? "missing" : "torn" });
  return lines ?? [];
}

/** Yields the newest row of each object in some runs of one branch. */
export function readParts(source: Source, parts: readonly string[]): AsyncGenerator<Row> {
  async function* readRun(run: string): AsyncGenerator<Row> {
    for (const part of parts) if (part.startsWith(run)) yield* await readFile<Row>(source, part);
  }
  return merge([...new Set(parts.map(runOf))].map(readRun), newerRow);
}

/** Merges streams that are in key order. `combine` gets equal keys in the order of the streams. */
export async function* merge(
  streams: readonly AsyncGenerator<Row>[],
  combine: (first: Row, second: Row) => Row,
): AsyncGenerator<Row> {
  const heads = new Map<AsyncGenerator<Row>, { readonly key: string; readonly row: Row }>();
  for (let used = [...streams]; ; ) {
    for (const stream of used) {
      const next = await stream.next();
      if (next.done) heads.delete(stream);
      else heads.set(stream, { key: keyOf(next.value.entry), row: next.value });
    }
    let lowest: { key: string; row: Row } | undefined;
    for (const [stream, { key, row }] of heads) {
      if (lowest === undefined || key < lowest.key) {
        lowest = { key, row };
        used = [stream];
      } else if (key === lowest.key) {
        lowest.row = combine(lowest.row, row);
        used.push(stream);
      }
    }
    if (lowest === undefined) return;
    yield lowest.row;
  }
}
