// The sequencer moves outbox rows into the consecutively numbered, hash-chained event log. Every
// process may run one; a lease selects the active one (see sequencing.core.ts for the takeover).
// One transaction deletes a row and appends its event, so each row becomes an event exactly once.
// Events are logged in the order in which their rows were found, and rows found together are
// ordered by the start timestamps of their transactions.

import type { Counter, Env } from "@sampan/env";
import { errorMessage } from "@sampan/env";
import { onTicks, sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import type { Entry, Key, Store, Timestamp, Transaction } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import { outboxRange, sequencerLeaseKey } from "../meta/keys.ts";
import { isStoreFailure } from "../meta/outcome.ts";
import { decodeJson, encodeJson } from "../meta/record-bytes.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { indexEvent } from "./event-index.ts";
import { findExclusions, markEvent, startListing } from "./exclusions.ts";
import { appendEvents, readHead } from "./log.ts";
import { decodeEvent, encodeEvent } from "./outbox.ts";
import type { Floor, Watch } from "./sequencing.core.ts";
import { bottom, decideTurn, fullScanMs, raiseFloor } from "./sequencing.core.ts";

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

export interface Sequencer {
  /**
   * Runs until the signal is aborted, then releases the lease. Store errors are logged and retried,
   * except that a closed store ends the run.
   */
  run(signal: AbortSignal): Promise<void>;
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

export function createSequencer(
  env: Env,
  deps: SequencerDeps,
  options: SequencerOptions,
): Sequencer {
  const events = env.metrics.counter("sampan_events_total", {
    help: "Events that this process moved from the outbox to the event log.",
  });
  return { run: (signal) => runSequencer({ env, events, ...deps, ...options }, signal) };
}

interface SequencerState extends SequencerDeps {
  readonly env: Env;
  readonly owner: string;
  readonly events: Counter;
}

/** In-memory state that is carried from one poll to the next. */
interface Memory {
  watch: Watch | null;
  floor: Floor;
  fullScanAtMs: number;
  /** How long the last scan of the outbox took. */
  scanMs: number;
  /**
   * The batch size of the next transaction. It is halved after a store error, such as a timeout.
   */
  rows: number;
}

async function runSequencer(state: SequencerState, signal: AbortSignal): Promise<void> {
  const { env } = state;
  const memory: Memory = { watch: null, floor: bottom, fullScanAtMs: 0, scanMs: 0, rows: rowsMax };
  let failures = 0;
  while (!signal.aborted) {
    let waitMs = 0;
    try {
      waitMs = (await takeTurn(state, memory)) ? 0 : pollMs;
      failures = 0;
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      memory.rows = Math.max(1, memory.rows >> 1);
      env.log.warn("cannot move events from the outbox to the event log", {
        error: errorMessage(error),
      });
      waitMs = backoffMs(backoff, failures++);
    }
    if (waitMs > 0) await sleepUnlessAborted(onTicks(env.clock), waitMs, signal);
  }
  await release(state);
}

/** Returns true if more rows may be waiting. */
async function takeTurn(state: SequencerState, memory: Memory): Promise<boolean> {
  const { env, store } = state;
  const nowMs = env.clock.monotonic();
  if (nowMs >= memory.fullScanAtMs) {
    memory.floor = bottom;
    memory.fullScanAtMs = nowMs + fullScanMs;
  }
  const { floor, watch } = memory;
  const mayBeSlow = memory.floor === bottom || memory.scanMs > slowScanMs;
  const found = await findRows(store, floor.fromTs, { limit: memory.rows, mayBeSlow });
  memory.scanMs = env.clock.monotonic() - nowMs;
  if (found.keys.length === 0) {
    // The outbox is empty, so the lease need not be watched: an idle registry does one scan per
    // poll.
    memory.watch = null;
    memory.floor = raiseFloor(floor, found.startTs, nowMs);
    return false;
  }
  const given = { owner: state.owner, keys: found.keys, watch, nowMs };
  const outcome = await store.transact((transaction) => observe(transaction, given));
  // If contended, another sequencer is active. If undetermined, the next poll shows the outcome.
  if (outcome.type !== "committed") return false;
  const { taken, areTaken } = outcome.value;
  const exhausted = areTaken && found.isAll;
  memory.watch = outcome.value.watch;
  memory.rows = Math.min(rowsMax, memory.rows * 2);
  if (taken > 0) {
    state.events.add(taken);
    state.onLogged?.();
  }
  if (exhausted) memory.floor = raiseFloor(floor, found.startTs, nowMs);
  return taken > 0 && !exhausted;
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
    const entries = await snapshot.scan(outboxRange(fromTs), options);
    const { startTs } = snapshot;
    return { keys: entries.map(({ key }) => key), isAll: entries.length < limit, startTs };
  });
}

interface Looked {
  readonly watch: Watch | null;
  readonly taken: number;
  /** True if all the given rows have been moved, by this process or another. */
  readonly areTaken: boolean;
}

async function observe(
  transaction: Transaction,
  given: {
    readonly owner: string;
    readonly keys: readonly Key[];
    readonly watch: Watch | null;
    readonly nowMs: number;
  },
): Promise<Looked> {
  const [owner, head, values, exclusions] = await Promise.all([
    readOwner(transaction),
    readHead(transaction),
    transaction.getMany(given.keys),
    findExclusions(transaction),
  ]);
  const entries = given.keys.flatMap((key, index) => {
    const value = values[index] ?? null;
    return value === null ? [] : [{ key, value }];
  });
  const rows = entries.length > 0;
  const turn = decideTurn(
    given.owner,
    { owner, seq: head.seq, rows, nowMs: given.nowMs },
    given.watch,
  );
  if (turn.type === "watch") return { watch: turn.watch, taken: 0, areTaken: !rows };
  const page = withinBytes(entries);
  if (exclusions !== null) await startListing(transaction, head.seq + 1);
  const payloads: Uint8Array[] = [];
  for (const [index, { key, value }] of page.entries()) {
    const row = decodeEvent(value);
    const event = exclusions === null ? row : markEvent(row, exclusions);
    payloads.push(event === row ? value : encodeEvent(event));
    indexEvent(transaction, { ...event, seq: head.seq + 1 + index });
    transaction.delete(key);
  }
  appendEvents(transaction, head, payloads);
  if (owner !== given.owner) putOwner(transaction, given.owner);
  return { watch: null, taken: page.length, areTaken: page.length === entries.length };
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

const leaseVersion = 1;

async function readOwner(transaction: Transaction): Promise<string | null> {
  const value = await transaction.get(sequencerLeaseKey());
  if (value === null) return null;
  return decodeJson<{ readonly owner: string }>(value, leaseVersion).owner;
}

function putOwner(transaction: Transaction, owner: string): void {
  transaction.put(sequencerLeaseKey(), encodeJson(leaseVersion, { owner }));
}

/**
 * Releases the lease so that another process continues at once. If this fails, the other process
 * waits for the takeover timeout.
 */
async function release({ env, store, owner }: SequencerState): Promise<void> {
  try {
    await store.transact(async (transaction) => {
      if ((await readOwner(transaction)) === owner) transaction.delete(sequencerLeaseKey());
    });
  } catch (error) {
    if (!isStoreFailure(error) && !(error instanceof StoreError)) throw error;
    env.log.info("cannot release the event sequencer's lease; another process will take it over", {
      error: errorMessage(error),
    });
  }
}
