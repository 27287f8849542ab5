// The deletions that hide a live entry of the journal: those of its project or repository in a later
// branch, and those that the store has committed but not yet written to the journal. The store's
// newest changes of labels count in the same way.

import {
  eventsAfter,
  findCursor,
  lowestCursor,
  type OutboxEvent,
  outboxRows,
  type Read,
  readEntry,
  scanPages,
} from "../../base/index.ts";
import type { Subject } from "../../content/index.ts";
import { isDeletedAfter, keyOf, type LabelEntry, scopesOf } from "../journal/entries.core.ts";
import { changesIn } from "../journal/events.store.ts";
import { journalCursor } from "../journal/state.store.ts";
import { lostPurgeActor } from "../replay/purge.store.ts";
import { rebuildActor } from "./projects.store.ts";

export class Deletions {
  readonly #times = new Map<string, number>();
  /** When each label was last added to any manifest or removed from it. */
  readonly labelledMs = new Map<number, number>();
  /** The same for each manifest, by the label's ID and the manifest's `keyOf`. */
  readonly #assignments = new Map<string, number>();
  readonly #futureMs: number;

  constructor(futureMs: number) {
    this.#futureMs = futureMs;
  }

  add(subject: Subject, deletedMs: number): void {
    raise(this.#times, keyOf(subject), deletedMs);
  }

  addAssignment(manifest: Subject, labelId: number, changedMs: number): void {
    raise(this.#assignments, `${labelId} ${keyOf(manifest)}`, changedMs);
    raise(this.labelledMs, labelId, changedMs);
  }

  /** Returns 0 unless the store has added or removed the label since the journal's last run. */
  assignedMs(manifest: Subject, labelId: number): number {
    return this.#assignments.get(`${labelId} ${keyOf(manifest)}`) ?? 0;
  }

  /** Returns true if the object, its repository or its project was deleted at or after `madeMs`. */
  covers(subject: Subject | LabelEntry, madeMs: number): boolean {
    if (this.#times.size === 0) return false;
    return scopesOf(subject).some((key) =>
      isDeletedAfter(this.#times.get(key) ?? -1, madeMs, this.#futureMs),
    );
  }
}

function raise<Id>(times: Map<Id, number>, id: Id, timeMs: number): void {
  times.set(id, Math.max(timeMs, times.get(id) ?? 0));
}

export async function readRecentDeletions(read: Read, futureMs: number): Promise<Deletions> {
  const deletions = new Deletions(futureMs);
  const note = (event: OutboxEvent) => {
    // These only repeat what the journal has.
    if (event.actor === rebuildActor || event.actor === lostPurgeActor) return;
    for (const { subject, history } of changesIn(event)) {
      if (isDeletion(event)) deletions.add(subject, event.occurredMs);
      for (const [id, changedMs] of Object.entries(history?.labelledMs ?? {}))
        deletions.addAssignment(subject, Number(id), changedMs);
    }
  };
  const cursor =
    (await read((reader) => findCursor(reader, journalCursor))) ?? (await read(lowestCursor));
  const page = { limit: 1_000 };
  // Events move from the outbox to the log, so this order misses none.
  for await (const rows of outboxRows.pages(read, outboxRows.range(), page)) {
    for (const { value } of rows) note(value);
  }
  for await (const rows of scanPages(
    read,
    eventsAfter(Number.isFinite(cursor) ? cursor : 0),
    page,
  )) {
    for (const { key, value } of rows) note(readEntry(key, value));
  }
  return deletions;
}

function isDeletion(event: OutboxEvent): boolean {
  if (event.type !== "managed") return event.type.endsWith(".deleted");
  return event.resource === "label" && event.operation === "delete";
}
