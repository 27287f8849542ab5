// Follows the event log to find the projects whose usage changed since it was last counted.
// Projects with a limit are skipped, because their pushes and deletions update the usage directly.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  type LogEvent,
  listProjects,
  type ProjectName,
  projectOfEvent,
  readEvents,
  readHead,
  runTransaction,
} from "../../base/index.ts";
import { noteCount, quotaRecords, usagePosition } from "./tables.store.ts";

/** Events per transaction. */
const eventsPage = 1_000;

/** Returns true if `noteChangedUsages` has events to read. */
export async function hasUnnotedEvents(reader: Reader): Promise<boolean> {
  const [after, head] = await Promise.all([readPosition(reader), readHead(reader)]);
  return head.seq !== after;
}

async function readPosition(reader: Reader): Promise<number> {
  return (await usagePosition.get(reader, null))?.seq ?? 0;
}

/** Reads the next page of the log and queues the counts. Returns true if there is more to read. */
export function noteChangedUsages(store: Store): Promise<Result<boolean, CommitFailure>> {
  return runTransaction<boolean, never>(store, async (transaction) => {
    const [after, head] = await Promise.all([readPosition(transaction), readHead(transaction)]);
    if (head.seq === after) return ok(false);
    const { events, more } = await readEvents(transaction, { after, limit: eventsPage });
    const seq = more ? (events.at(-1)?.seq ?? after) : head.seq;
    const isWhole = events.length === seq - after;
    const changed = isWhole ? changedBy(events) : await someProjects(transaction);
    const isLimited = await quotaRecords.hasMany(transaction, changed);
    for (const [index, project] of changed.entries()) {
      if (!isLimited[index]) noteCount(transaction, project);
    }
    usagePosition.put(transaction, null, { seq });
    return ok(more);
  });
}

function changedBy(events: readonly LogEvent[]): ProjectName[] {
  const changes = events.filter(({ type }) => type.startsWith("artifact."));
  const projects = new Set(changes.map(projectOfEvent));
  return [...projects].filter((project) => project !== null);
}

/** Further projects are counted after their next change. */
const notedMax = 4_000;

/** Events that were purged before they were read may have concerned any project. */
async function someProjects(reader: Reader): Promise<ProjectName[]> {
  const { projects } = await listProjects(reader, { after: null, limit: notedMax });
  return projects.map(({ name }) => name);
}
