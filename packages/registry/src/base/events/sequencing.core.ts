// Decides where a scan of the outbox starts. The caller passes in what it read and the time.

/** The sequencer counts as stopped if rows wait this long while the log does not grow. */
export const takeoverMs = 5_000;

/** No transaction can commit this long after its start: it is six times what any store allows. */
export const lateCommitMs = 60_000;

/** The interval at which the outbox is scanned from its beginning, regardless of the floor. */
export const fullScanMs = 10 * 60_000;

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
