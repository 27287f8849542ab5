// Keeps a damaged record of one project from stopping a consumer for all projects. The consumer passes
// that project's events, and its cursor records where they begin. They stay in the log, and are handled
// in order once the record is repaired. Every step writes the cursor, so the steps conflict.

import type { Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { cursors } from "./cursors.ts";
import type { LogEvent } from "./event.ts";
import { projectOfEvent } from "./event-index.ts";
import type { EventConsumer } from "./handler.ts";
import { causeOfGap, readSpan, slice } from "./span.ts";

/** If more projects fail, the damaged record is probably a shared one, and the whole consumer waits. */
const waitingProjectsMax = 50;

/** Lets the consumer pass the event that failed, and the later events of its project. */
export async function startWaiting(
  transaction: Transaction,
  name: string,
  failed: LogEvent,
): Promise<void> {
  const project = projectOfEvent(failed);
  const stored = await cursors.readable.get(transaction, name);
  if (project === null || stored === null || stored.seq >= failed.seq) return;
  const { waiting = [] } = stored;
  if (waiting.length >= waitingProjectsMax) return;
  if (waiting.some((each) => each.project === project)) return;
  const added = { project, seq: failed.seq - 1 };
  cursors.put(transaction, name, { ...stored, waiting: [...waiting, added] });
}

/**
 * Handles the next event of a waiting project, and ends the wait if it has reached the cursor. Returns
 * false if it did nothing.
 */
export async function catchUp(
  transaction: Transaction,
  consumer: EventConsumer,
  project: ProjectName,
): Promise<boolean> {
  const stored = await cursors.get(transaction, consumer.name);
  const own = stored?.waiting?.find((each) => each.project === project);
  // The wait lasts at least until the cursor has passed the event that failed.
  if (!stored?.waiting || own === undefined || stored.seq <= own.seq) return false;
  const page = await readSpan(transaction, own.seq, stored.seq);
  const [next, later] = page.events.filter(
    (event) => projectOfEvent(event) === project && consumer.wants(event),
  );
  const span = later === undefined ? page : slice(page, page.after, later.seq - 1);
  const gap = await causeOfGap(transaction, span);
  if (gap !== null) await consumer.resynchronise?.(transaction, gap);
  if (next !== undefined) await consumer.handle(transaction, [next]);
  const waiting = stored.waiting.filter((each) => each !== own);
  if (span.last < stored.seq) waiting.push({ project, seq: span.last });
  cursors.put(transaction, consumer.name, {
    seq: stored.seq,
    waiting: waiting.length > 0 ? waiting : undefined,
  });
  return true;
}
