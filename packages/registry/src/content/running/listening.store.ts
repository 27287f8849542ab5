// Records when no registry could receive reports. A node is not silent in that time, and afterwards the
// inventory is out of date until the sources have retried.

import type { Clock } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { Ages, json, millisecondsOf, single, type Table, table } from "../../base/index.ts";

export interface Outage {
  readonly startMs: number;
  readonly endMs: number;
}

export interface Listening {
  /** The last heartbeat of any registry, on its wall clock. */
  readonly seenMs: number;
  /** The same on the store's clock, which all registries share. */
  readonly storeMs: number;
  /** The process that wrote it. */
  readonly by: string;
  /** The store's time when a process last saw that another had written between two of its heartbeats. */
  readonly sharedMs: number;
  /** Identifies the last start or outage, while the sources may still have to report after it. */
  readonly catchUp: string | null;
  /** Oldest first. */
  readonly outages: readonly Outage[];
}

export const heartbeatMs = 10_000;
const interruptedMs = 90_000;
/** Twice the longest wait of a source between two attempts to report. */
export const catchUpMs = 60_000;

/** The record exists only while the inventory has nodes, or images that have recently stopped. */
export const listening: Table<null, Listening> = table({
  prefix: ["running", 10],
  key: single,
  value: json<Listening>(),
  name: "the outages of the inventory of running images",
  repair: ({ nowMs }) => unknownListening(nowMs),
});

/** All earlier time counts as an outage, so the silence of every node begins again. */
function unknownListening(nowMs: number): Listening {
  const outages = [{ startMs: 0, endMs: nowMs }];
  return { seenMs: nowMs, storeMs: 0, by: "", sharedMs: 0, catchUp: null, outages };
}

export async function readListening(reader: Reader): Promise<Listening | null> {
  const record = await listening.withFallback("unreadable").get(reader, null);
  return record === "unreadable" ? unknownListening(millisecondsOf(reader.startTs)) : record;
}

/** Returns true if the heartbeats have stopped, as after an outage or in a restored store. */
export function isInterrupted(reader: Reader, { storeMs }: Listening): boolean {
  return Math.abs(millisecondsOf(reader.startTs) - storeMs) > interruptedMs;
}

/** Returns true while containers may have started that their sources have not had time to report. */
export async function isCatchingUp(reader: Reader): Promise<boolean> {
  const record = await readListening(reader);
  return record !== null && (record.catchUp !== null || isInterrupted(reader, record));
}

/** Returns for how long since `sinceMs` a registry has surely been able to receive reports. */
export type ListenedMs = (sinceMs: number) => number;

export async function readListened(
  clock: Clock,
  reader: Reader,
): Promise<{ readonly listenedMs: ListenedMs; readonly ages: Ages }> {
  const ages = new Ages(clock);
  const [record] = await Promise.all([readListening(reader), ages.load(reader)]);
  const outages = [...(record?.outages ?? [])];
  if (record !== null && isInterrupted(reader, record))
    outages.push({ startMs: record.seenMs, endMs: clock.now() });
  const spans = outages.map(({ startMs, endMs }) => ({
    from: startMs === 0 ? Number.POSITIVE_INFINITY : ages.ageOf(startMs),
    to: ages.ageOf(endMs),
  }));
  const listenedMs: ListenedMs = (sinceMs) => {
    const ageMs = ages.ageOf(sinceMs);
    const lost = spans.map(({ from, to }) => Math.max(Math.min(from, ageMs) - to, 0));
    return Math.max(ageMs - lost.reduce((sum, each) => sum + each, 0), 0);
  };
  return { listenedMs, ages };
}
