// Closes a project again that lost commits had made private or internal, or had deleted. It never opens one.

import type { Transaction } from "@sampan/kv/txn";
import {
  allowsAnonymous,
  createOutbox,
  effectiveVisibility,
  type ProjectRecord,
  projectRecords,
  restrictProject,
  type Visibility,
  visibilities,
} from "../../base/index.ts";
import { madeMs, objectOf, type StoredEntry } from "../journal/entries.core.ts";

/**
 * Takes the project's entry in each branch. The narrowest counts, because a later branch may have inherited
 * the visibility of older metadata. Returns a line for the operator, or null if nothing has changed.
 */
export async function closeAgain(
  transaction: Transaction,
  entries: readonly StoredEntry[],
  { actor, nowMs }: { readonly actor: string; readonly nowMs: number },
): Promise<string | null> {
  const subject = entries.map(objectOf).find((it) => it.type === "project");
  const stored = subject && (await projectRecords.readable.get(transaction, subject.project));
  if (!stored) return null;
  const current = effectiveVisibility(stored, await allowsAnonymous(transaction));
  const lost = entries.map((entry) => visibilityIn(entry, stored));
  const narrowest = visibilities.find((each) => each === current || lost.includes(each));
  if (narrowest === current) return null;
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  // A new time of update would keep a rebuild from repeating the project's deletion.
  await restrictProject(transaction, outbox, stored, narrowest === "internal");
  return `${stored.name} is now ${narrowest}`;
}

/** Returns undefined if the entry is older than a user's last decision about the stored project. */
function visibilityIn(entry: StoredEntry, stored: ProjectRecord): Visibility | undefined {
  if (entry.type === "project" && entry.createdMs === stored.createdMs) {
    const { openedMs = Number.POSITIVE_INFINITY } = entry;
    return openedMs >= (stored.openedMs ?? 0) ? entry.visibility : undefined;
  }
  // It was deleted, and another project may have taken its name.
  const endedMs = entry.type === "deletion" ? entry.deletedMs : madeMs(entry);
  return endedMs > stored.updatedMs ? "private" : undefined;
}
