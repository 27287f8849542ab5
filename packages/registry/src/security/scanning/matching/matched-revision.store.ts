// The feed revision that all scan summaries reflect. A re-match raises it when it has visited every
// record. A scan that stores an older summary meanwhile lowers it, so that no record is missed.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { json, single, table } from "../../../base/index.ts";
import { readFeedRevision } from "../../advisories/advisories.store.ts";

export interface MatchedRevision {
  readonly revision: number;
  /** Counts the older summaries that were stored. A re-match that overlaps one is repeated. */
  readonly setbacks: number;
}

export const matchedRevision = table({
  prefix: ["scanning", 6],
  key: single,
  value: json<MatchedRevision>(),
  name: "the progress of matching scans against new advisories",
  // Every summary is matched again. No running re-match has seen so many setbacks.
  repair: ({ nowMs }) => ({ revision: 0, setbacks: nowMs }),
});

export async function readMatchedRevision(reader: Reader): Promise<MatchedRevision> {
  return (await matchedRevision.get(reader, null)) ?? { revision: 0, setbacks: 0 };
}

/**
 * Call it in the transaction that stores a scan's summary. The lock conflicts with the start of a
 * re-match: either the re-match sees the summary, or this transaction sees the new revision.
 */
export async function registerSummary(transaction: Transaction, revision: number): Promise<void> {
  await transaction.lock([matchedRevision.key(null)]);
  if ((await readFeedRevision(transaction)) === revision) return;
  const matched = await readMatchedRevision(transaction);
  matchedRevision.put(transaction, null, {
    revision: Math.min(matched.revision, revision),
    setbacks: matched.setbacks + 1,
  });
}
