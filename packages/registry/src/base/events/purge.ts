// Purges the event log. Each page of events is deleted in one transaction that also writes
// its gap records, so the log can be verified at any time.

import type { Env } from "@sampan/env";
import { ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { runTransaction } from "../meta/outcome.ts";
import type { ChainLink, LogEvent } from "./event.ts";
import { dropProjectStarts, unindexEvent } from "./event-index.ts";
import { eventsAfter, type Gap, loggedEvents, putGap } from "./tables.ts";

export interface EventPurge {
  /** Limits the purge to events with an earlier time. To purge by age, use a span of ages.ts. */
  readonly beforeMs?: number;
  /** Limits the purge to these sequence numbers. */
  readonly span?: { readonly after: number; readonly last: number };
  /** Selects which of those events to purge. */
  isMeant(event: LogEvent): boolean;
  /** Counts the events without deleting them. */
  readonly dryRun: boolean;
}

/** Events per transaction. Each event has up to six keys, and a gap adds one more. */
export const pageEvents = 500;
/** The pause between pages, which lets requests run. */
export const breathMs = 5;

/** Purges the matching events. If it is aborted, the pages already purged stay purged. */
export async function purgeEventsBefore(
  env: Env,
  store: Store,
  purge: EventPurge,
  signal: AbortSignal,
): Promise<{ readonly purged: number }> {
  let purged = 0;
  for (let after = purge.span?.after ?? 0; ;) {
    signal.throwIfAborted();
    const page = await purgePage(store, { ...purge, after, signal });
    purged += page.purged;
    if (page.isLast) return { purged };
    after = page.after;
    await env.clock.sleep(breathMs, signal);
  }
}

interface Page {
  readonly purged: number;
  readonly after: number;
  /**
   * True at the end of the log, or if the whole page is too recent: events are roughly in time
   * order.
   */
  readonly isLast: boolean;
}

async function purgePage(
  store: Store,
  purge: EventPurge & { readonly after: number; readonly signal: AbortSignal },
): Promise<Page> {
  const { after, signal, beforeMs = Number.POSITIVE_INFINITY } = purge;
  const last = purge.span?.last ?? Number.POSITIVE_INFINITY;
  // Collected across attempts: a retry does not see what an undetermined commit already deleted.
  const gone = new Set<number>();
  for (;;) {
    const result = await runTransaction<Page, never>(store, async (transaction) => {
      const rows = await loggedEvents.scan(transaction, eventsAfter(after), { limit: pageEvents });
      const events = rows.map(({ id, value }): LogEvent => ({ ...value.event, seq: id }));
      const old = events.filter(({ seq, occurredMs }) => seq <= last && occurredMs < beforeMs);
      const meant = old.filter((event) => purge.isMeant(event));
      for (const { seq } of meant) gone.add(seq);
      const seqs = new Set(meant.map(({ seq }) => seq));
      const links = rows.flatMap(({ id, value }) =>
        seqs.has(id) ? { seq: id, hash: value.hash } : [],
      );
      if (!purge.dryRun) await remove(transaction, meant, links);
      const reached = events.at(-1)?.seq ?? after;
      const isLast = rows.length < pageEvents || old.length === 0 || reached >= last;
      return ok({ purged: gone.size, after: reached, isLast });
    });
    if (result.ok) return result.value;
    signal.throwIfAborted();
  }
}

async function remove(
  transaction: Transaction,
  events: readonly LogEvent[],
  links: readonly ChainLink[],
): Promise<void> {
  for (const event of events) {
    loggedEvents.delete(transaction, event.seq);
    unindexEvent(transaction, event);
  }
  for (const gap of gapsOf(links)) await putGap(transaction, gap);
  await dropProjectStarts(transaction, events);
}

/** Merges consecutive events into one gap. */
function gapsOf(links: readonly ChainLink[]): Gap[] {
  const gaps: Gap[] = [];
  for (const { seq, hash } of links) {
    const before = gaps.at(-1);
    const isNext = before?.last.seq === seq - 1;
    if (isNext) gaps.pop();
    gaps.push({ first: isNext ? before.first : seq, last: { seq, hash } });
  }
  return gaps;
}
