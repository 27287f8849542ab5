// Searches the event log, newest first. A search for one term or a time range reaches any offset by
// counting keys. With several terms, the index of the rarest one is scanned and its events are read
// and filtered. That reads a bounded number of events per call, and the caller continues from a
// cursor.

import type { Range, Reader, Snapshot, Store } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import type { LogEvent } from "./event.ts";
import { firstSeqsOf, termsOf } from "./event-index.ts";
import { findListingStart, isExcluded } from "./exclusions.ts";
import { readEntry, readHead } from "./log.ts";
import {
  type EventTerm,
  eventsAfter,
  eventTermRange,
  eventTermRows,
  findGap,
  listedTerm,
  loggedEvents,
} from "./tables.ts";

/** The maximum number of events that one search reads and filters. */
export const comparedMax = 2_000;
const comparedTogether = 250;

export interface EventSearch {
  /** An event must match all terms. */
  readonly terms: readonly EventTerm[];
  /** The inclusive time range, in milliseconds since the epoch. Null leaves that end open. */
  readonly fromMs: number | null;
  readonly toMs: number | null;
  /** An additional filter for conditions that are not indexed, or null. */
  readonly holds: ((event: LogEvent) => boolean) | null;
  /** Returns only events with lower sequence numbers. Null starts at the newest. */
  readonly before: number | null;
  /** The number of matches to skip. */
  readonly skip: number;
  readonly limit: number;
}

export interface FoundEvents {
  readonly events: readonly LogEvent[];
  /** The number of matches; a lower bound if `isWhole` is false. */
  readonly total: number;
  readonly isWhole: boolean;
  /** Pass it as `before` to continue the search. Null if there are no more events. */
  readonly next: number | null;
}

interface Span {
  readonly first: number;
  readonly last: number;
}

const nothing: FoundEvents = { events: [], total: 0, isWhole: true, next: null };

export async function searchEvents(reader: Snapshot, search: EventSearch): Promise<FoundEvents> {
  const span = await spanOf(reader, search);
  if (span.first > span.last) return nothing;
  const { terms, holds } = search;
  if (terms.length <= 1 && holds === null) return readAt(reader, { span, term: terms[0] }, search);
  return compare(reader, { span, term: await rarest(reader, terms, span) }, search);
}

type EventFilter = Omit<EventSearch, "skip" | "limit">;

/**
 * Yields all matches after the sequence number `after`, oldest first, up to the end of the log at the start
 * of the walk. Each page is read from its own snapshot, and may be empty.
 */
export async function* walkEvents(
  store: Store,
  filter: EventFilter,
  after: number,
): AsyncGenerator<LogEvent[]> {
  const span = await withSnapshot(store, (reader) => spanOf(reader, filter));
  const { last } = span;
  let first = Math.max(span.first, after + 1);
  if (first > last) return;
  const term = await withSnapshot(store, (reader) => rarest(reader, filter.terms, { first, last }));
  while (first <= last) {
    const events = await withSnapshot(store, (reader) =>
      readOldest(reader, { span: { first, last }, term }),
    );
    first = (events.at(-1)?.seq ?? last) + 1;
    yield events.filter((event) => !isExcluded(event) && isFound(event, filter));
  }
}

async function readOldest(reader: Reader, { span, term }: Lead): Promise<LogEvent[]> {
  const limit = comparedTogether;
  if (term === undefined) {
    const rows = await reader.scan(
      { start: loggedEvents.key(span.first), end: loggedEvents.key(span.last + 1) },
      { limit },
    );
    return rows.map(({ key, value }) => readEntry(key, value));
  }
  const options = { limit, reverse: true };
  const ids = await eventTermRows.scanIds(reader, eventTermRange(term, span), options);
  return readNumbered(
    reader,
    ids.map(({ seq }) => seq),
  );
}

/** The range that the search scans: the index of a term, or the log itself if there is no term. */
interface Lead {
  readonly span: Span;
  readonly term: EventTerm | undefined;
}

/** Relies on events being in time order, which holds as far as the processes' clocks agree. */
async function spanOf(reader: Snapshot, search: EventFilter): Promise<Span> {
  const head = await readHead(reader);
  const [oldest] = await loggedEvents.scanIds(reader, eventsAfter(0), { limit: 1 });
  const all: Span = {
    first: oldest ?? head.seq + 1,
    last: search.before === null ? head.seq : Math.min(head.seq, search.before - 1),
  };
  const { fromMs, toMs } = search;
  const first = fromMs === null ? all.first : await firstAt(reader, all, fromMs);
  const last = toMs === null ? all.last : (await firstAt(reader, all, toMs + 1)) - 1;
  const projects = search.terms.filter(({ kind }) => kind === "project");
  const names = projects.map(({ word }) => word as ProjectName);
  return { first: Math.max(first, ...(await firstSeqsOf(reader, names)).values()), last };
}

/**
 * Finds the first event at or after `ms` by binary search. Returns a number past the span if there
 * is none.
 */
async function firstAt(reader: Reader, span: Span, ms: number): Promise<number> {
  let low = span.first;
  let high = span.last + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    // If the event was purged, the next remaining one supplies the time.
    const [entry] = await reader.scan(eventsAfter(middle - 1), { limit: 1 });
    const event = entry === undefined ? null : readEntry(entry.key, entry.value);
    if (event === null || event.occurredMs >= ms) high = middle;
    else low = event.seq + 1;
  }
  return low;
}

async function readAt(
  reader: Snapshot,
  { span, term }: Lead,
  { skip, limit }: EventSearch,
): Promise<FoundEvents> {
  const { total, numbers } = await numbersAt(reader, { span, term }, { skip, limit });
  const events = await readNumbered(reader, numbers);
  const isRest = skip + limit < total;
  return { events, total, isWhole: true, next: isRest ? (numbers.at(-1) ?? null) : null };
}

interface Numbers {
  readonly total: number;
  readonly numbers: readonly number[];
}

async function numbersAt(
  reader: Snapshot,
  { span, term }: Lead,
  page: { readonly skip: number; readonly limit: number },
): Promise<Numbers> {
  if (term === undefined) return listedNumbersAt(reader, span, page);
  const range: Range = eventTermRange(term, span);
  const { total, keys } = await reader.count(range, page);
  return { total, numbers: keys.map((key) => eventTermRows.idOf(key).seq) };
}

/** Returns where the last run without a gap starts, among the events from `first` to `last`. */
async function findDenseStart(reader: Reader, first: number, last: number): Promise<number> {
  // A binary search whose first probe settles the case without gaps.
  let [low, high] = [first, last + 1];
  for (let probe = first; low < high; probe = Math.floor((low + high) / 2)) {
    const gap = await findGap(reader, probe);
    if (gap === null || gap.first > last) high = probe;
    else low = gap.last.seq + 1;
  }
  return high;
}

/** Reads the index of listed events, and then the older part of the log, which has no exclusions. */
async function listedNumbersAt(
  reader: Snapshot,
  span: Span,
  page: { readonly skip: number; readonly limit: number },
): Promise<Numbers> {
  const start = await findListingStart(reader);
  if (start === null || start > span.last) return eventNumbersAt(reader, span, page);
  const newer = await numbersAt(reader, { span, term: listedTerm }, page);
  if (start <= span.first) return newer;
  const rest = {
    skip: Math.max(0, page.skip - newer.total),
    limit: page.limit - newer.numbers.length,
  };
  const older = await eventNumbersAt(reader, { ...span, last: start - 1 }, rest);
  return { total: newer.total + older.total, numbers: [...newer.numbers, ...older.numbers] };
}

/** The numbers after the last gap are computed without a scan. The keys before it are counted. */
async function eventNumbersAt(
  reader: Snapshot,
  { first, last }: Span,
  { skip, limit }: { readonly skip: number; readonly limit: number },
): Promise<Numbers> {
  const denseStart = await findDenseStart(reader, first, last);
  const dense = last - denseStart + 1;
  const range: Range = { start: loggedEvents.key(first), end: loggedEvents.key(denseStart) };
  const sparse =
    denseStart === first ? 0 : (await reader.count(range, { skip: 0, limit: 0 })).total;
  const total = dense + sparse;
  const count = Math.max(0, Math.min(limit, total - skip));
  const length = Math.max(0, Math.min(count, dense - skip));
  const newer = Array.from({ length }, (_, i) => last - skip - i);
  if (length === count) return { total, numbers: newer };
  const { keys } = await reader.count(range, { skip: total - skip - count, limit: count - length });
  return { total, numbers: [...newer, ...keys.map(loggedEvents.idOf).reverse()] };
}

/** Reads the events, skipping those that were purged. */
async function readNumbered(reader: Reader, numbers: readonly number[]): Promise<LogEvent[]> {
  const stored = await loggedEvents.getMany(reader, numbers);
  return numbers.flatMap((seq, index) => (stored[index] ? [{ ...stored[index].event, seq }] : []));
}

async function rarest(
  reader: Snapshot,
  terms: readonly EventTerm[],
  span: Span,
): Promise<EventTerm | undefined> {
  if (terms.length <= 1) return terms[0];
  const counts = await Promise.all(
    terms.map(async (term) => {
      const { total } = await reader.count(eventTermRange(term, span), { skip: 0, limit: 0 });
      return { term, total };
    }),
  );
  return counts.reduce((least, each) => (each.total < least.total ? each : least)).term;
}

async function compare(
  reader: Snapshot,
  { span, term }: Lead,
  search: EventSearch,
): Promise<FoundEvents> {
  const { skip, limit } = search;
  const found: LogEvent[] = [];
  let last = span.last;
  let compared = 0;
  while (last >= span.first && compared < comparedMax) {
    const page = { skip: 0, limit: comparedTogether };
    const lead = { span: { ...span, last }, term };
    const { numbers } = await numbersAt(reader, lead, page);
    const events = await readNumbered(reader, numbers);
    found.push(...events.filter((event) => isFound(event, search)));
    compared += numbers.length;
    last = numbers.length < comparedTogether ? 0 : (numbers.at(-1) ?? 1) - 1;
  }
  const isWhole = last < span.first;
  const events = found.slice(skip, skip + limit);
  const isRest = found.length > skip + limit;
  const next = isRest ? (events.at(-1)?.seq ?? null) : isWhole ? null : last + 1;
  return { events, total: found.length, isWhole, next };
}

function isFound(event: LogEvent, { terms, holds }: EventFilter): boolean {
  const own = termsOf(event);
  const hasAll = terms.every(({ kind, word }) =>
    own.some((term) => term.kind === kind && term.word === word),
  );
  return hasAll && (holds === null || holds(event));
}
