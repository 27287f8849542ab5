// Tells release 0.5.0 from 0.6.0, whose processes write the same record about themselves.

import type { Reader } from "@sampan/kv/txn";
import { journalState } from "../../recovery/index.ts";
import { hasPointSince } from "../history/points.store.ts";

/** A registry saves its history every minute. The rest allows for failed writes and for clocks. */
const historyAgeMsMax = 15 * 60_000;

/**
 * Returns true if release 0.5.0 wrote the journal last, and no later one is at work. A registry that cannot
 * write the journal, such as a copy that shares its original's bucket, leaves the mark of 0.5.0 there. It
 * still saves its history, which 0.5.0 does not.
 */
export async function isUsedBy050(reader: Reader, nowMs: number): Promise<boolean> {
  const state = await journalState.get(reader, null);
  if (state === null || state.fullRevision === state.revision) return false;
  return !(await hasPointSince(reader, nowMs - historyAgeMsMax));
}
