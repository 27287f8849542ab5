// Reads the part of the journal that describes a later state than the store had at its cut.

import type { Store } from "@sampan/kv/txn";
import { type BlobStore, withSnapshot } from "../../base/index.ts";
import type { Cut } from "../../content/index.ts";
import { keyOf } from "../journal/entries.core.ts";
import { type Journal, type ObjectRows, openJournal } from "../journal/reader.ts";
import { findState } from "../journal/state.store.ts";

export interface ComparisonDeps {
  readonly store: Store;
  readonly blobs: Pick<BlobStore, "sideFiles">;
}

export interface LostPage {
  /** May be empty, so that a long stretch of other rows shows as progress. */
  readonly objects: readonly ObjectRows[];
  /** No later page has a row up to this key. */
  readonly lastKey: string;
}

const pageObjects = 256;

/** The lost rows are in the branch of the cut and the later ones, but not in the one that is written now. */
export async function openLostRows({ store, blobs }: ComparisonDeps, cut: Cut) {
  const journal = await openJournal(blobs.sideFiles);
  // The state names a branch before that has any file.
  const own = (await withSnapshot(store, findState))?.timeline;
  const isLost = (branch: string): boolean => branch >= cut.branch && branch !== own;
  const afterRun = (branch: string): number =>
    isLost(branch) ? (branch === cut.branch ? cut.run : 0) : Number.POSITIVE_INFINITY;
  return {
    journal,
    branches: journal.branches.filter(({ name }) => isLost(name)),
    pages: (after: string) => readPages(journal, after, afterRun),
  };
}

/** Yields the objects whose keys follow `after`, with their rows from the runs after `afterRun`. */
export async function* readPages(
  journal: Journal,
  after = "",
  afterRun: (branch: string) => number = () => 0,
): AsyncGenerator<LostPage> {
  const runs = journal.branches.map(({ name }) => afterRun(name));
  const objects: ObjectRows[] = [];
  let [count, lastKey] = [0, after];
  for await (const all of journal.objects(afterRun)) {
    const key = all[0] ? keyOf(all[0].entry) : "";
    const rows = all.filter(({ run, branch }) => run > (runs[branch] ?? 0));
    if (key > after && rows.length > 0) objects.push(rows);
    if (key > after) lastKey = key;
    if (++count % pageObjects === 0) yield { objects: objects.splice(0), lastKey };
  }
  if (objects.length > 0) yield { objects, lastKey };
}
