// What the metadata store has of the journal.

import { json, type Repair, single, table } from "../../base/index.ts";
import { type JournalState, withGap } from "./state.core.ts";

/** Without it, a new branch begins. */
export const journalState = table({
  prefix: ["journal", 1],
  key: single,
  value: json<JournalState>(),
  name: "the state of the journal",
  ifDamaged: "absent",
  repair: "delete",
});

/** Repairs a damaged note: a fill finds the change that it was about. */
export async function forgetNote({ transaction }: Repair): Promise<null> {
  const state = await journalState.get(transaction, null);
  if (state !== null) journalState.put(transaction, null, withGap(state));
  return null;
}
