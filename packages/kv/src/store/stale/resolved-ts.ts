// Advances the resolved timestamps of the regions that this store leads (TiKV's resolved_ts). A
// round takes a timestamp from PD, raises max_ts to it, and then lowers it below each region's locks.
//
// A transaction that has no lock yet commits later: a two-phase commit gets its timestamp from PD
// after its prewrites, and an async or one-phase commit computes it from max_ts. One that computed
// it before the round is either in the engine or among the in-memory locks.

import {
  dataRange,
  encodeRegionKey,
  type RegionId,
  type Timestamp,
  timestampMax,
} from "../../core/index.ts";
import { withoutRawRows } from "../key-mode/without-raw-rows.ts";
import type { PlacementDriver } from "../placement.ts";
import type { KeyLock } from "../transactional/read-times.ts";
import { walkStoredLocks } from "../transactional/stored-locks.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { CheckLeader } from "./check-leader.ts";
import type { PipelinedTxns } from "./pipelined-txns.ts";

export interface ResolveDeps {
  readonly scheduler: TxnScheduler;
  readonly leader: CheckLeader;
  readonly pipelined: PipelinedTxns;
  readonly placement: Pick<PlacementDriver, "timestamp">;
}

export interface Round {
  readonly timestamp: Timestamp;
  /** The oldest of the stored locks that held a region back. */
  readonly locks: readonly KeyLock[];
  /** The oldest of those in the regions that other stores lead. */
  readonly followed: readonly KeyLock[];
  /** How long reading the locks took. */
  readonly scanMs: number;
}

/** The limit of `Round.locks`. */
const reportedLocksMax = 1_024;

/** Runs one round. Fails with an `IoError` if PD or the engine does. */
export async function resolveTimestamps({
  leader,
  pipelined,
  placement,
  scheduler,
}: ResolveDeps): Promise<Round> {
  const { clock } = scheduler.env;
  const timestamp = await placement.timestamp();
  const startMs = clock.monotonic();
  // Everything up to the engine snapshot happens in one tick, so no lock can move between the
  // in-memory locks and the engine unseen.
  scheduler.times.raise(timestamp);
  const led = leader.begin(timestamp);
  const lowered = new Map<RegionId, Timestamp>();
  // A flashback writes without locks, at a timestamp that its client has fetched after the start.
  for (const { region } of led.active.values()) {
    const { flashbackStartTs = timestampMax, id } = region;
    if (flashbackStartTs <= timestamp) lowered.set(id, flashbackStartTs - 1n);
  }
  const lower = ({ key, lock }: KeyLock): boolean => {
    const below = pipelined.resolvedBelow(lock);
    if (below >= timestamp) return false;
    const id = led.byKey(encodeRegionKey("memcomparable", key))?.id;
    if (id !== undefined && below < (lowered.get(id) ?? timestamp)) lowered.set(id, below);
    return id !== undefined;
  };
  const found = { led: [] as KeyLock[], followed: [] as KeyLock[] };
  for (const lock of scheduler.times.inFlight()) lower(lock);
  await eachStoredLock(scheduler, (lock) => {
    if (pipelined.resolvedBelow(lock.lock) >= timestamp) return;
    const list = lower(lock) ? "led" : "followed";
    if (found[list].push(lock) >= 2 * reportedLocksMax) found[list] = oldestOf(found[list]);
  });
  leader.publish(timestamp, lowered);
  const scanMs = clock.monotonic() - startMs;
  return { timestamp, locks: oldestOf(found.led), followed: oldestOf(found.followed), scanMs };
}

/** Choosing by key would let the passing locks of a busy store hide an abandoned one for ever. */
function oldestOf(locks: KeyLock[]): KeyLock[] {
  if (locks.length <= reportedLocksMax) return locks;
  return locks
    .toSorted((a, b) => Number(a.lock.startTs - b.lock.startTs))
    .slice(0, reportedLocksMax);
}

/** Visits the locks that the engine shows in the caller's tick. */
async function eachStoredLock(
  { applier, env, locks }: TxnScheduler,
  visit: (lock: KeyLock) => void,
): Promise<void> {
  if (locks.areNone) return;
  // A raw cluster may have keys in the lock CF.
  const engine = withoutRawRows(applier.engine, env.clock, { mayBeMixed: true, isMixed: false });
  const snapshot = engine.snapshot();
  try {
    const range = { ...dataRange(Buffer.alloc(0), null), snapshot };
    await walkStoredLocks({ engine, clock: env.clock, locks }, range, (lock) => {
      visit(lock);
      return true;
    });
  } finally {
    snapshot.release();
  }
}
