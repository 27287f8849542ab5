// Reads the part of the journal that describes a later state than the store had at its cut.

import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { keyOf, type Row } from "../journal/entries.core.ts";
import { decodeFile, indexName, partName, partsIn, runNumberOf, runOf } from "../journal/format.ts";
import {
  type JournalBranch,
  listJournal,
  merge,
  openJournal,
  readFile,
} from "../journal/reader.ts";
import { type BranchIndex, laterTs } from "../journal/state.core.ts";
import { findState } from "../journal/state.store.ts";
import type { Cut } from "./tables.store.ts";

export interface ComparisonDeps {
  readonly store: Store;
  readonly blobs: Pick<BlobStore, "sideFiles">;
}

export interface LostRows {
  /** The branch of the cut and the later ones, except the one that the store is writing now. */
  readonly branches: readonly JournalBranch[];
  /** Returns true if a file of the journal has been found torn or missing so far. */
  hasFaults(): boolean;
  /** Yields the rows whose keys follow `after`, in key order. `keep` sees them before they are combined. */
  pages(
    after: string,
    combine: (earlier: Row, later: Row) => Row,
    keep?: (row: Row, branch: string) => boolean,
  ): AsyncGenerator<LostPage>;
}

export interface LostPage {
  /** May be empty, so that a long stretch of other rows shows as progress. */
  readonly rows: readonly Row[];
  /** No later page has a row up to this key. */
  readonly lastKey: string;
}

interface ReadRow extends Row {
  readonly isIgnored?: boolean;
}

const pageRows = 256;

export async function openLostRows({ store, blobs }: ComparisonDeps, cut: Cut): Promise<LostRows> {
  const journal = await openJournal(blobs.sideFiles);
  // The state names a branch before that has any file.
  const own = (await withSnapshot(store, findState))?.timeline;
  const branches = journal.branches.filter(({ name }) => name >= cut.branch && name !== own);
  return {
    branches,
    hasFaults: () => journal.faults().length > 0,
    async *pages(after, combine, keep = () => true) {
      const streams = branches.map(async function* ({ name, rows }): AsyncGenerator<ReadRow> {
        const afterRun = name === cut.branch ? cut.run : 0;
        for await (const row of rows(afterRun))
          yield row.run > afterRun && keep(row, name) ? row : { ...row, isIgnored: true };
      });
      const merged: AsyncGenerator<ReadRow> = merge(streams, (a: ReadRow, b: ReadRow) =>
        a.isIgnored ? b : b.isIgnored ? a : combine(a, b),
      );
      const rows: Row[] = [];
      let [count, lastKey] = [0, after];
      for await (const row of merged) {
        lastKey = keyOf(row.entry);
        if (!row.isIgnored && lastKey > after) rows.push(row);
        if (++count % pageRows === 0) yield { rows: rows.splice(0), lastKey };
      }
      if (rows.length > 0) yield { rows, lastKey };
    },
  };
}

/**
 * Returns the timestamp up to which the files of the cut's branch are certainly complete. The index lacks
 * the latest runs, so only a gap in the numbers shows that a file of those is missing. A failed write or an
 * unfinished compaction leaves a gap too, and cannot be told from that.
 */
export async function readUnbrokenTs({ blobs }: ComparisonDeps, cut: Cut): Promise<string | null> {
  const { sideFiles } = blobs;
  const source = { sideFiles, onFault: () => undefined };
  const [index] = await readFile<BranchIndex>(source, indexName(cut.branch));
  let coveredTs = index?.coveredTs ?? null;
  let number = Math.max(cut.run, ...(index?.runs ?? []).map(({ name }) => runNumberOf(name)));
  const parts = partsIn(await listJournal(sideFiles), cut.branch);
  const unlisted = parts.filter((part) => runNumberOf(part) > number);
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
