// The feed revision that all scan summaries reflect. A re-match raises it when it has visited every
// record. A scan that stores an older summary meanwhile lowers it, so that no record is missed.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { decodeJson, encodeJson } from "../../../meta/record-bytes.ts";
import { readFeedRevision } from "../../advisories/advisories.store.ts";
import { matchedRevisionKey } from "../records/scan-keys.store.ts";

const recordVersion = 1;

export interface MatchedRevision {
  readonly revision: number;
  /** Counts the older summaries that were stored. A re-match that overlaps one is repeated. */
  readonly setbacks: number;
}

export async function readMatchedRevision(reader: Reader): Promise<MatchedRevision> {
  const value = await reader.get(matchedRevisionKey());
  return value === null ? { revision: 0, setbacks: 0 } : decodeJson(value, recordVersion);
}

export function putMatchedRevision(transaction: Transaction, matched: MatchedRevision): void {
  transaction.put(matchedRevisionKey(), encodeJson(recordVersion, matched));
}

/**
 * Call it in the transaction that stores a scan's summary. The lock conflicts with the start of a
 * re-match: either the re-match sees the summary, or this transaction sees the new revision.
 */
export async function registerSummary(transaction: Transaction, revision: number): Promise<void> {
  await transaction.lock([matchedRevisionKey()]);
  if ((await readFeedRevision(transaction)) === revision) return;
  const matched = await readMatchedRevision(transaction);
  putMatchedRevision(transaction, {
    revision: Math.min(matched.revision, revision),
    setbacks: matched.setbacks + 1,
  });
}
