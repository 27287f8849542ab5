// The events of a Raft log. See event.ts.

import type { EntryId, Index, Term } from "../entry.ts";
import type { Snapshot } from "./storage.ts";

/** The state of a log, as events report it. */
export interface LogPositions {
  readonly firstIndex: Index;
  readonly last: EntryId;
  readonly committed: Index;
  readonly applying: Index;
  readonly applied: Index;
  readonly tail: { readonly start: Index; readonly unsent: Index; readonly count: number };
}

export type EmitLogEvent = (event: LogEvent) => void;

export type LogEvent =
  | { readonly type: "log-restoring"; readonly log: LogPositions; readonly snapshot: Snapshot }
  | {
      readonly type: "conflict";
      readonly index: Index;
      readonly ours: Term;
      readonly theirs: Term;
    }
  /** Entries that were not yet persisted are overwritten. */
  | { readonly type: "tail-replaced" | "tail-cut"; readonly index: Index }
  /** Storage acknowledged an entry that is no longer in the tail. */
  | { readonly type: "stored-is-gone" | "stored-is-snapshot"; readonly index: Index }
  | { readonly type: "stored-is-other"; readonly stored: EntryId; readonly ours: Term };
