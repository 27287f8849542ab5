// The sequencer moves outbox rows into the consecutively numbered, hash-chained event log. Every
// process may run one; a lease selects the active one.
// One transaction deletes a row and appends its event, so each row becomes an event exactly once.
// Events are logged in the order in which their rows were found, and rows found together are
// ordered by the start timestamps of their transactions.
//
// The lease names its owner, and is never renewed. A live owner empties the outbox, so if rows wait
// while the log does not grow, another process takes over. An idle registry therefore writes nothing.
// If two processes both act as the owner, they conflict on the log's head and one loses.

import type { Counter, Env } from "@sampan/env";
import type { Entry, Key, Store, Timestamp, Transaction } from "@sampan/kv/txn";
import { LeaseWatch } from "../meta/leases.ts";
import { atOnce, type Loop, loop, type Next } from "../meta/loop.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { indexEvent } from "./event-index.ts";
import { eventLogStuck } from "./events.health.ts";
import { auditExclusions, markEvent, startListing } from "./exclusions.ts";
import { appendEvents, readHead } from "./log.ts";
import { sequencerLease } from "./sequencer-lease.ts";
import { bottom, type Floor, fullScanMs, raiseFloor, takeoverMs } from "./sequencing.core.ts";
import { outboxFrom, outboxRows } from "./tables.ts";

export interface SequencerOptions {
  /**
   * Identifies this process in the lease. Concurrent processes must use different names. A process
   * that restarts under its old name resumes at once.
   */
  readonly owner: string;
}

export interface SequencerDeps {
  readonly store: Store;
  /** Called after this process has appended events to the log. */
  readonly onLogged?: () => void;
}

/** The interval at which the outbox is polled. */
const pollMs = 250;
const backoff = { firstMs: 2 * pollMs, maxMs: 30_000 };
/** After a scan of the outbox that took longer, the next one shares no request with other reads. */
const slowScanMs = 100;
/** Rows per transaction. Each takes up to eight keys, including its index entries. */
const rowsMax = 512;
/** Bytes of rows per transaction, well below the transaction size limit. */
const rowBytesMax = 1024 * 1024;

export function createSequencer(env: Env, deps: SequencerDeps, { owner }: SequencerOptions): Loop {
  const events = env.metrics.counter("sampan_events_total", {
    help: "Events that this process moved from the outbox to the event log.",
  });
  const watch = new LeaseWatch(env.clock, owner, takeoverMs);
  const state = { env, events, owner, watch, ...deps };
  const memory: Memory = { floor: bottom, fullScanAtMs: 0, scanMs: 0, rows: rowsMax };
  return loop({
    name: "event sequencing",
    effects: "none",
    everyMs: pollMs,
    retry: backoff,
    finding: eventLogStuck,
    run: () =>
      takeTurn(state, memory).catch((error: unknown) => {
        memory.rows = Math.max(1, memory.rows >> 1);
        throw error;
      }),
    // Another process then continues at once. If this fails, it waits for the takeover.
    stop: () =>
      deps.store.transact(async (transaction) => {
        const lease = await sequencerLease.get(transaction, null);
        if (lease?.owner === owner) sequencerLease.delete(transaction, null);
      }),
  });
}

interface SequencerState extends SequencerDeps {
  readonly env: Env;
  readonly owner: string;
  readonly events: Counter;
  readonly watch: LeaseWatch;
}

/** In-memory state that is carried from one poll to the next. */
interface Memory {
  floor: Floor;
  fullScanAtMs: number;
  /** How long the last scan of the outbox took. */
  scanMs: number;
  /**
   * The batch size of the next transaction. It is halved after a store error, such as a timeout.
   */
  rows: number;
}

async function takeTurn(state: SequencerState, memory: Memory): Promise<Next> {
  const { env, store } = state;
  const nowMs = env.clock.monotonic();
  if (nowMs >= memory.fullScanAtMs) {
    memory.floor = bottom;
    memory.fullScanAtMs = nowMs + fullScanMs;
  }
  const { floor } = memory;
  const mayBeSlow = memory.floor === bottom || memory.scanMs > slowScanMs;
  const found = await findRows(store, floor.fromTs, { limit: memory.rows, mayBeSlow });
  memory.scanMs = env.clock.monotonic() - nowMs;
  if (found.keys.length === 0) {
    // The outbox is empty, so the lease need not be watched: an idle registry does one scan per
    // poll.
    state.watch.keepOnly([]);
    memory.floor = raiseFloor(floor, found.startTs, nowMs);
    return {};
  }
  const outcome = await store.transact((transaction) => observe(transaction, state, found.keys));
  // If contended, another sequencer is active. If undetermined, the next poll shows the outcome.
  if (outcome.type !== "committed") return { isStalled: true };
  const { taken, areTaken } = outcome.value;
  const exhausted = areTaken && found.isAll;
  memory.rows = Math.min(rowsMax, memory.rows * 2);
  if (taken > 0) {
    state.events.add(taken);
    state.onLogged?.();
  }
  if (exhausted) memory.floor = raiseFloor(floor, found.startTs, nowMs);
  return taken > 0 && !exhausted ? atOnce : {};
}

interface Found {
  readonly keys: readonly Key[];
  /** True if the scan reached the end of the outbox. */
  readonly isAll: boolean;
  readonly startTs: Timestamp;
}

/**
 * Scans a snapshot, outside the transaction that moves the rows. The scan steps over the tombstones
 * of all rows above the floor, which on a slow store can take longer than a transaction may live.
 */
async function findRows(
  store: Store,
  fromTs: Timestamp,
  { limit, mayBeSlow }: { readonly limit: number; readonly mayBeSlow: boolean },
): Promise<Found> {
  return withSnapshot(store, async (snapshot) => {
    const options = { limit, keysOnly: true, mayBeSlow };
    const entries = await snapshot.scan(outboxFrom(fromTs), options);
    const { startTs } = snapshot;
    return { keys: entries.map(({ key }) => key), isAll: entries.length < limit, startTs };
  });
}

interface Looked {
  readonly taken: number;
  /** True if all the given rows have been moved, by this process or another. */
  readonly areTaken: boolean;
}

async function observe(
  transaction: Transaction,
  { owner: self, watch }: SequencerState,
  keys: readonly Key[],
): Promise<Looked> {
  const [lease, head, values, exclusions] = await Promise.all([
    sequencerLease.get(transaction, null),
    readHead(transaction),
    transaction.getMany(keys),
    auditExclusions.get(transaction, null),
  ]);
  const entries = keys.flatMap((key, index) => {
    const value = values[index] ?? null;
    return value === null ? [] : [{ key, value }];
  });
  if (entries.length === 0) {
    watch.keepOnly([]);
    return { taken: 0, areTaken: true };
  }
  const owner = lease?.owner ?? null;
  if (!watch.mayTake({ owner, beat: head.seq })) return { taken: 0, areTaken: false };
  const page = withinBytes(entries);
  if (exclusions !== null) await startListing(transaction, head.seq + 1);
  const payloads: Uint8Array[] = [];
  for (const [index, { key, value }] of page.entries()) {
    const row = outboxRows.decode(value);
    const event = exclusions === null ? row : markEvent(row, exclusions);
    payloads.push(event === row ? value : outboxRows.encode(event));
    indexEvent(transaction, { ...event, seq: head.seq + 1 + index });
    transaction.delete(key);
  }
  appendEvents(transaction, head, payloads);
  if (owner !== self) sequencerLease.put(transaction, null, { owner: self });
  return { taken: page.length, areTaken: page.length === entries.length };
}

/** Returns as many rows as fit in one transaction, and at least one. */
function withinBytes(entries: readonly Entry[]): readonly Entry[] {
  let bytes = 0;
  const end = entries.findIndex(({ value }, index) => {
    bytes += value.length;
    return index > 0 && bytes > rowBytesMax;
  });
  return end === -1 ? entries : entries.slice(0, end);
}
