// A part of the event log that a consumer handles in one transaction.

import type { Reader } from "@sampan/kv/txn";
import type { LogEvent } from "./event.ts";
import { countLogged, readEvents } from "./log.ts";

const pageEvents = 500;

/** The events after `after` and up to `last`. Those that are absent were purged or skipped. */
export interface Span {
  readonly after: number;
  readonly last: number;
  readonly events: readonly LogEvent[];
}

/** Reads one page of the events after `after` and up to `last`. */
export async function readSpan(reader: Reader, after: number, last: number): Promise<Span> {
  if (after >= last) return { after, last: after, events: [] };
  const { events, more } = await readEvents(reader, { after, limit: pageEvents });
  const pageEnd = more ? (events.at(-1)?.seq ?? last) : last;
  return slice({ after, last, events }, after, Math.min(last, pageEnd));
}

export function slice(span: Span, after: number, last: number): Span {
  return { after, last, events: span.events.filter(({ seq }) => seq > after && seq <= last) };
}

export function hasGap({ after, last, events }: Span): boolean {
  return events.length < last - after;
}

/** Returns why events of the span are absent, or null if none is. */
export async function causeOfGap(reader: Reader, span: Span): Promise<"purged" | "lost" | null> {
  if (!hasGap(span)) return null;
  const logged = await countLogged(reader, span.after, span.last);
  return span.events.length < logged ? "purged" : "lost";
}
