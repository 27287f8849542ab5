// The index of the event log by search term, newest first. The sequencer writes it.
//
// Projects are indexed by name, and a name can be reused. A project's log therefore starts after
// the deletion of the previous project with that name, so that its members cannot read the older
// events.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { projectOf } from "../core/project-name.ts";
import { text } from "../meta/key-formats.ts";
import { table } from "../meta/table.ts";
import { varint } from "../meta/value-formats.ts";
import { auditTermsOf } from "./audit-terms.ts";
import { lowestCursor } from "./cursors.ts";
import type { LogEvent, OutboxEvent } from "./event.ts";
import { isExcluded } from "./exclusions.ts";
import { readHead } from "./log.ts";
import { type EventTerm, eventTermRange, eventTermRows, listedTerm } from "./tables.ts";

/** The first sequence number after the last deletion of each project name. */
export const projectStarts = table({
  prefix: "SZ",
  key: text,
  value: varint,
  name: "the start of the audit log of project",
  repair: async ({ transaction }) => (await readHead(transaction)).seq + 1,
});

/** Returns null if the event does not belong to a single project. */
export function projectOfEvent(event: OutboxEvent): ProjectName | null {
  if ("project" in event) return event.project;
  return "repository" in event ? projectOf(event.repository) : null;
}

/** Returns all search terms that match the event. */
export function termsOf(event: OutboxEvent): EventTerm[] {
  if (isExcluded(event)) return [];
  const { operation, resourceType } = auditTermsOf(event);
  const project = projectOfEvent(event);
  return [
    ...(project === null ? [] : [{ kind: "project", word: project } as const]),
    { kind: "user", word: event.actor },
    { kind: "operation", word: operation },
    { kind: "resource-type", word: resourceType },
    ...(event.audit === "listed" ? [listedTerm] : []),
  ];
}

/** Call it in the transaction that assigns the event's sequence number. */
export function indexEvent(transaction: Transaction, event: LogEvent): void {
  for (const { kind, word } of termsOf(event))
    eventTermRows.put(transaction, { kind, word, seq: event.seq }, true);
  if (event.type === "project.deleted") endProjectLog(transaction, event.project, event.seq);
}

/**
 * Records that events after `lastSeq` belong to a new project of this name. The deletion also calls
 * this itself, with the log's current head, so that a project that reuses the name at once cannot
 * read the old log before the sequencer reaches the deletion event.
 */
export function endProjectLog(
  transaction: Transaction,
  project: ProjectName,
  lastSeq: number,
): void {
  projectStarts.put(transaction, project, lastSeq + 1);
}

/** Call it in the transaction that purges the event. */
export function unindexEvent(transaction: Transaction, event: LogEvent): void {
  for (const term of termsOf(event)) eventTermRows.delete(transaction, { ...term, seq: event.seq });
}

/** Forgets where a project's log starts, once the purge of these events has left none before it. */
export async function dropProjectStarts(
  transaction: Transaction,
  purged: readonly LogEvent[],
): Promise<void> {
  const projects = new Set(purged.flatMap((event) => projectOfEvent(event) ?? []));
  if (projects.size === 0) return;
  for (const [word, start] of await firstSeqsOf(transaction, [...projects])) {
    if (start === 1) continue;
    const earlier = eventTermRange({ kind: "project", word }, { first: 1, last: start - 1 });
    if ((await transaction.scan(earlier, { limit: 1, keysOnly: true })).length > 0) continue;
    // An excluded event is not in the index, and must not reach the webhooks of a later project.
    if ((await lowestCursor(transaction)) >= start - 1) projectStarts.delete(transaction, word);
  }
}

/**
 * Returns, for each project, the sequence number at which its own log starts. Earlier events belong
 * to a deleted project of the same name. Takes at most `readKeysMax` projects.
 */
export async function firstSeqsOf(
  reader: Reader,
  projects: readonly ProjectName[],
): Promise<ReadonlyMap<ProjectName, number>> {
  const starts = await projectStarts.getMany(reader, projects);
  return new Map(projects.map((project, index) => [project, starts[index] ?? 1]));
}
