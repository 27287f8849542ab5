// The deletions that hide a live entry of the journal: those of its project or repository in a later
// branch, and those that the store has committed but not yet written to the journal.

import { findCursor, lowestCursor } from "../../events/cursors.ts";
import type { OutboxEvent } from "../../events/event.ts";
import { readEntry } from "../../events/log.ts";
import { eventsAfter, outboxRows } from "../../events/tables.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import type { Read } from "../../meta/snapshot.ts";
import { isDeletedAfter, keyOf, type Subject } from "../journal/entries.core.ts";
import { journalCursor } from "../journal/state.store.ts";
import { projectIn } from "./owners.core.ts";

export class Deletions {
  readonly #times = new Map<string, number>();
  readonly #futureMs: number;

  constructor(futureMs: number) {
    this.#futureMs = futureMs;
  }

  add(subject: Subject, deletedMs: number): void {
    const key = keyOf(subject);
    this.#times.set(key, Math.max(deletedMs, this.#times.get(key) ?? 0));
  }

  /** Returns true if the object, its repository or its project was deleted at or after `madeMs`. */
  covers(subject: Subject, madeMs: number): boolean {
    const project = projectIn(subject);
    if (this.#times.size === 0 || project === null) return false;
    const scopes: Subject[] = [subject, { type: "project", project }];
    if ("repository" in subject)
      scopes.push({ type: "repository", repository: subject.repository });
    return scopes.some((scope) =>
      isDeletedAfter(this.#times.get(keyOf(scope)) ?? -1, madeMs, this.#futureMs),
    );
  }
}

export async function readRecentDeletions(read: Read, futureMs: number): Promise<Deletions> {
  const deletions = new Deletions(futureMs);
  const note = (event: OutboxEvent) => {
    for (const subject of deletedBy(event)) deletions.add(subject, event.occurredMs);
  };
  const cursor =
    (await read((reader) => findCursor(reader, journalCursor))) ?? (await read(lowestCursor));
  const page = { limit: 1_000 };
  // Events move from the outbox to the log, so this order misses none.
  for await (const rows of scanPages(read, outboxRows.range(), page)) {
    for (const { value } of rows) note(outboxRows.decode(value));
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

function deletedBy(event: OutboxEvent): Subject[] {
  switch (event.type) {
    case "project.deleted":
      return [{ ...event, type: "project" }];
    case "repository.deleted":
      return [{ ...event, type: "repository" }];
    case "tag.deleted":
      return [{ ...event, type: "tag" }];
    case "artifact.deleted":
      return [
        { ...event, type: "manifest" },
        ...event.tags.map((tag) => ({ ...event, type: "tag" as const, tag })),
      ];
    default:
      return [];
  }
}
