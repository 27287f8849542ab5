// The records of pulls: their counts and times (pulls.store.ts), the evidence that some were lost
// (counters.store.ts), and the caches that report them (caches.store.ts).

import type { Reader } from "@sampan/kv/txn";
import {
  byManifest,
  json,
  listValues,
  type Repair,
  readable,
  repository,
  single,
  table,
  text,
  varint,
} from "../../base/index.ts";

export const pullCounts = table({
  prefix: "SW",
  key: repository,
  value: varint,
  name: "the pull count of",
  ifDamaged: "absent",
  repair: "delete",
});

/** Retention must not take an unreadable time for "never pulled", and so the record is never deleted. */
export const pullTimes = table({
  prefix: "SF",
  key: byManifest,
  value: varint,
  name: "the pull time of",
  repair: { advice: "pull the image" },
});

/** Decodes a count or a time. Returns 0 if it is absent or unreadable. */
export function decodeNumber(value: Uint8Array | null): number {
  return readable(value, varint.decode) ?? 0;
}

/** Increment it with a release whose features must wait for all registries (see `allHaveVersion`). */
export const registryVersion = 7;

export interface CounterRecord {
  readonly instance: string;
  /** Differs after a restart. */
  readonly process: string;
  /** Increases with each batch of pulls that the process has written. */
  readonly writes: number;
  /** The process has written all pulls that it served before this flush request. */
  readonly request: number;
  /** The `registryVersion` of the process. Absent up to 0.6.0. */
  readonly version?: number;
  /** Always set, because 0.6.0 takes a process without it for one of 0.3.0. */
  readonly movesRows?: true;
  /** The newest format that the process can open. Absent up to 0.4.0. */
  readonly format?: number;
  /** The IDs of the master keys in the process's key file. */
  readonly masterKeys?: readonly string[];
}

/** The running processes, which may have pulls in memory. */
export const pullCounters = table({
  prefix: ["pulls", 1],
  key: text,
  value: json<CounterRecord>(),
  name: "the unwritten pulls of registry",
  // This looks like a crashed process, so retention waits for it and a loss is recorded.
  repair: (_, instance) => ({ instance, process: "", writes: 0, request: 0 }),
});

/** The number of the last request to write those pulls. */
export const flushRequests = table({
  prefix: ["pulls", 2],
  key: single,
  value: varint,
  name: "the last request to write pulls",
  repair: ({ transaction }) => lastAnswered(transaction),
});

/** A request with this number or a lower one would count as answered before any pull is written. */
export async function lastAnswered(reader: Reader): Promise<number> {
  const records = await listValues(reader, pullCounters, undefined, { skipsDamaged: true });
  return Math.max(0, ...records.map(({ request }) => request));
}

type StoredLoss = Pick<PullLoss, "untilMs" | "reason">;

/** The time up to which pulls may have been lost. */
export const lastLoss = table<null, StoredLoss>({
  prefix: ["pulls", 3],
  key: single,
  value: json(),
  name: "the last loss of pulls",
  repair: assumeLoss,
});

/** The times of the losses before the last crash. Without them, retention keeps more. */
export const earlierLosses = table({
  prefix: ["pulls", 4],
  key: single,
  value: json<{ readonly times: number[] }>(),
  name: "the earlier losses of pulls",
  repair: "delete",
});

/** Makes retention keep whatever a pull at any time until now would retain. */
async function assumeLoss({ transaction, nowMs }: Repair): Promise<StoredLoss> {
  const last = await lastLoss.readable.get(transaction, null);
  const untilMs = Math.max(nowMs, last?.untilMs ?? 0);
  const loss = { untilMs, reason: "a record of pulls was damaged" };
  lastLoss.put(transaction, null, loss);
  earlierLosses.delete(transaction, null);
  return loss;
}

/** The name of a cache, and the wall-clock time of its last pull. */
export type CacheTime = readonly [name: string, pulledMs: number];

const cacheTimes = {
  value: json<{ readonly caches: readonly CacheTime[] }>(),
  // An unreadable record would otherwise stop retention and the logging of pulls.
  ifDamaged: "absent",
  // The record may have listed a cache that is cut off and still serves images.
  repair: (repair: Repair) => assumeLoss(repair).then(() => null),
} as const;

export const allCaches = table({
  prefix: ["pulls", 5],
  key: single,
  name: "the last pull of each cache",
  ...cacheTimes,
});

export const repositoryCaches = table({
  prefix: ["pulls", 6],
  key: repository,
  name: "the last pull of each cache from",
  ...cacheTimes,
});

/** The last pulls of the caches that each cache has lost. */
export const lostCaches = table({
  prefix: ["pulls", 7],
  key: single,
  name: "the list of lost caches",
  ...cacheTimes,
});

/** The time up to which pulls may be missing from the store, and why. */
export interface PullLoss {
  readonly untilMs: number;
  readonly reason: string;
  /** The times of the earlier losses that only crashes have followed. */
  readonly earlierMs?: readonly number[];
}
