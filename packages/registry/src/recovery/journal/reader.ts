// Reads the state that the journal describes. It decodes one part of each run at a time.

import type { SideFiles } from "../../base/index.ts";
import { type JournalEntry, keyOf, type Row } from "./entries.core.ts";
import {
  branchOf,
  decodeFile,
  decodeRow,
  indexName,
  isJournalFile,
  type Line,
  partName,
  partsIn,
  partsOf,
  runNumberOf,
  runOf,
} from "./format.ts";
import { afterFill, entryAcrossBranches, newerRow } from "./precedence.core.ts";
import { type BranchIndex, laterTs } from "./state.core.ts";

/** With fewer, a pass over a journal in S3 would mostly wait for its requests. */
const partsAhead = 8;

export interface JournalFault {
  readonly file: string;
  readonly problem: "torn" | "missing";
}

export interface Source {
  readonly sideFiles: SideFiles;
  onFault(fault: JournalFault): void;
}

export interface JournalBranch {
  readonly name: string;
  /** False if it may lack labels, purges or changes of rules, as when release 0.5.0 has written it. */
  readonly hasLabels: boolean;
  /**
   * Returns the timestamp of the store up to which the branch certainly has every change, or null. It
   * looks for missing files only in the runs after `afterRun`.
   */
  readCoveredTs(afterRun?: number): Promise<string | null>;
  /**
   * Yields the newest row of each object in the runs after `afterRun`. A fill describes every object that
   * exists, and a merged run also has the older rows of the runs that it replaces.
   */
  rows(afterRun?: number): AsyncGenerator<Row>;
}

export interface Journal {
  readonly isEmpty: boolean;
  /** False if no fill has finished, so that content from before the journal may be absent. */
  readonly isFilled: boolean;
  /** True if every branch has labels. */
  readonly hasLabels: boolean;
  /** The oldest comes first. */
  readonly branches: readonly JournalBranch[];
  /** The faults that have been met so far, each once. */
  faults(): JournalFault[];
  /**
   * Yields the rows of each object: projects, then blobs, labels, rules, repositories, manifests and
   * tags, each by key. A deletion is in the place of its object. Each call reads the files again.
   * `afterRun` leaves out the files of a branch up to that run.
   */
  objects(afterRun?: (branch: string) => number): AsyncGenerator<ObjectRows>;
  /** Yields the entry that counts for each object, among those that `keep` accepts. */
  entries(keep?: (entry: JournalEntry, branch: number) => boolean): AsyncGenerator<JournalEntry>;
}

/** One object's row in each branch that has it, the oldest first. `branch` is an index of `branches`. */
export type ObjectRows = readonly (Row & { readonly branch: number })[];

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
  const branches: OpenedBranch[] = [];
  for (const name of new Set(files.map(branchOf))) {
    branches.push(await openForReading(source, name, partsIn(files, name)));
  }

  const objects: Journal["objects"] = (afterRun) =>
    merge(
      branches.map(({ name, rows }) => rows(afterRun?.(name))),
      (rows, streams) => rows.map((row, at) => ({ ...row, branch: streams[at] ?? 0 })),
    );

  return {
    isEmpty: files.length === 0,
    isFilled: branches.some(({ fill }) => fill !== null),
    hasLabels: branches.every(({ hasLabels }) => hasLabels),
    branches,
    faults: () => [...faults.values()],
    objects,
    async *entries(keep = () => true) {
      for await (const rows of objects()) {
        const kept = rows.filter(
          (it) => it.entry.type === "unreadable" || keep(it.entry, it.branch),
        );
        const entry = entryAcrossBranches(kept, futureMs);
        if (entry !== null) yield entry;
      }
    },
  };
}

type OpenedBranch = JournalBranch & Pick<BranchIndex, "fill">;

async function openForReading(
  source: Source,
  name: string,
  stored: readonly string[],
): Promise<OpenedBranch> {
  const { sideFiles } = source;
  const [index] = await readFile<BranchIndex>(source, indexName(name));
  const { runs = [], fill = null } = index ?? {};
  const hasLabels = index?.coveredTs !== undefined && fill?.hasLabels === true;
  // A part that the index lacks is just as true: the index is not written after every run.
  const parts = [...new Set([...stored, ...runs.flatMap(partsOf)])].sort();

  /**
   * Only a gap in the numbers shows that a run is missing which the index does not list yet. A failed write
   * or an unfinished compaction leaves a gap too, and cannot be told from that.
   */
  async function readCoveredTs(afterRun = 0): Promise<string | null> {
    if (!hasLabels) return null;
    let coveredTs = index?.coveredTs ?? null;
    let number = Math.max(afterRun, ...runs.map((run) => runNumberOf(run.name)));
    const unlisted = stored.filter((part) => runNumberOf(part) > number);
    for (const run of new Set(unlisted.map(runOf))) {
      const last = partName(run, unlisted.filter((part) => runOf(part) === run).length - 1);
      // Only the last part has the timestamp, so this also fails if any other part is missing.
      const bytes = await sideFiles.read("journal", last);
      const header = bytes && decodeFile(last, bytes)?.header;
      number += 1;
      if (runNumberOf(run) !== number || header?.coveredTs === undefined) break;
      coveredTs = laterTs(coveredTs, header.coveredTs);
    }
    return coveredTs;
  }

  async function* rows(afterRun = Number.NEGATIVE_INFINITY): AsyncGenerator<Row> {
    let isWhole = true;
    const onFault = (fault: JournalFault) => {
      isWhole = false;
      source.onFault(fault);
    };
    // A merged run has a higher number than any of its rows.
    const wanted = parts.filter((part) => runNumberOf(part) > afterRun);
    for await (const row of readParts({ sideFiles, onFault }, wanted)) {
      // If a part is lost, an object's absence from the fill does not show that it was deleted.
      const current = isWhole ? afterFill(row, fill) : row;
      if (current !== null) yield current;
    }
  }

  return { name, fill, hasLabels, readCoveredTs, rows };
}

/** Returns no lines for a torn or missing file. */
export async function readFile<Value>(source: Source, file: string): Promise<Value[]> {
  return linesOf(source, file, await source.sideFiles.read("journal", file));
}

function linesOf<Value>(source: Source, file: string, bytes: Uint8Array | null): Value[] {
  const decoded = bytes && decodeFile<Value>(file, bytes);
  if (decoded === null) source.onFault({ file, problem: bytes === null ? "missing" : "torn" });
  return decoded?.lines ?? [];
}

/** Yields the newest row of each object in some runs of one branch. */
export function readParts(source: Source, parts: readonly string[]): AsyncGenerator<Row> {
  async function* readRun(run: string): AsyncGenerator<Row> {
    const own = parts.filter((part) => part.startsWith(run));
    const reads: Promise<Uint8Array | null>[] = [];
    for (const [at, part] of own.entries()) {
      for (const next of own.slice(at + reads.length, at + partsAhead)) {
        const read = source.sideFiles.read("journal", next);
        // A failure is thrown in its turn, unless the caller stops before that.
        read.catch(() => undefined);
        reads.push(read);
      }
      yield* linesOf<Line>(source, part, (await reads.shift()) ?? null).map(decodeRow);
    }
  }
  return merge([...new Set(parts.map(runOf))].map(readRun), (rows) => rows.reduce(newerRow));
}

/** Merges streams that are in key order. `combine` gets the rows of one key, with their streams' indexes. */
export async function* merge<Merged>(
  streams: readonly AsyncGenerator<Row>[],
  combine: (rows: Row[], streams: number[]) => Merged,
): AsyncGenerator<Merged> {
  const heads = new Map<number, { readonly key: string; readonly row: Row }>();
  for (let used = [...streams.keys()]; ;) {
    for (const at of used) {
      const next = await streams[at]?.next();
      if (next?.done === false) heads.set(at, { key: keyOf(next.value.entry), row: next.value });
      else heads.delete(at);
    }
    let lowest: string | undefined;
    let rows: Row[] = [];
    for (const [at, { key, row }] of heads) {
      if (lowest === undefined || key < lowest) [lowest, rows, used] = [key, [], []];
      if (key !== lowest) continue;
      rows.push(row);
      used.push(at);
    }
    if (lowest === undefined) return;
    yield combine(rows, used);
  }
}
