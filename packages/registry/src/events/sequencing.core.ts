// Decides which process sequences events and where its outbox scan starts. The functions are pure:
// the caller passes in what it read and the time.
//
// The lease is one record that names its owner, and it is never renewed. A live owner empties the
// outbox, so if rows wait while the log does not grow, the owner has stopped and another process
// takes over. Each watcher uses its own monotonic clock, so clocks need not agree, and an idle
// registry writes nothing. If two processes both act as the owner, they conflict on the log's head
// and one loses.

/** The owner counts as stopped if rows wait this long while the log does not grow. */
export const takeoverMs = 5_000;

/** No transaction can commit this long after its start: it is six times what any store allows. */
export const lateCommitMs = 60_000;

/** The interval at which the outbox is scanned from its beginning, regardless of the floor. */
export const fullScanMs = 10 * 60_000;

/** The state that a watcher keeps between polls. */
export interface Watch {
  readonly owner: string;
  readonly seq: number;
  /** Monotonic, milliseconds. */
  readonly sinceMs: number;
}

export interface Observation {
  /** The owner of the lease, or null if the lease is free. */
  readonly owner: string | null;
  /** The last sequence number in the log. */
  readonly seq: number;
  /** True if the outbox has rows. */
  readonly rows: boolean;
  /** Monotonic, milliseconds. */
  readonly nowMs: number;
}

export type Turn =
  /** Sequence the rows and take the lease. */
  { readonly type: "work" } | { readonly type: "watch"; readonly watch: Watch | null };

export function decideTurn(self: string, observation: Observation, watch: Watch | null): Turn {
  if (!observation.rows) return { type: "watch", watch: null };
  if (observation.owner === null || observation.owner === self) return { type: "work" };
  const still =
    watch !== null && watch.owner === observation.owner && watch.seq === observation.seq;
  if (still && observation.nowMs - watch.sinceMs >= takeoverMs) return { type: "work" };
  const fresh: Watch = {
    owner: observation.owner,
    seq: observation.seq,
    sinceMs: observation.nowMs,
  };
  return { type: "watch", watch: still ? watch : fresh };
}

/**
 * The lower bound of outbox scans. Transactions can commit out of start order, so new rows can
 * appear before the last row that was moved. Without a floor, every scan would start at the
 * beginning and step over the tombstones of all moved rows. But a transaction that started before
 * an earlier scan can no longer commit once that scan is `lateCommitMs` old.
 */
export interface Floor {
  /** All rows of transactions that started earlier have been moved. */
  readonly fromTs: bigint;
  /** An earlier scan, which becomes the next floor. */
  readonly mark: { readonly startTs: bigint; readonly atMs: number } | null;
}

export const bottom: Floor = { fromTs: 0n, mark: null };

/** Call it after a scan at `startTs` has found and moved all rows above the floor. */
export function raiseFloor(
  floor: Floor,
  startTs: bigint,
  nowMs: number,
  lateMs = lateCommitMs,
): Floor {
  const { mark } = floor;
  if (mark === null) return { ...floor, mark: { startTs, atMs: nowMs } };
  if (nowMs - mark.atMs < lateMs) return floor;
  return { fromTs: mark.startTs, mark: { startTs, atMs: nowMs } };
}
