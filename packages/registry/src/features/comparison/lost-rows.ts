// Reads the part of the journal that describes a later state than the store had at its cut.

import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { keyOf, type Row } from "../journal/entries.core.ts";
import { type JournalBranch, merge, openJournal } from "../journal/reader.ts";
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
  ): AsyncGenerator<Row[]>;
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
      const streams = branches.map(async function* ({ name, rows }) {
        for await (const row of rows(name === cut.branch ? cut.run : 0))
          if (keep(row, name)) yield row;
      });
      const page: Row[] = [];
      for await (const row of merge(streams, combine)) {
        if (keyOf(row.entry) > after && page.push(row) === pageRows) yield page.splice(0);
      }
      if (page.length > 0) yield page;
    },
  };
}
