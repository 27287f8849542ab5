// A view that checks the safe point after each read. Any client's garbage collection may delete the
// versions that the view needs, and a result is valid only if they still existed.

import type { Clock } from "@sampan/env";
import type { StoredView } from "../../txn/open-transaction.ts";
import { type Timestamp, transactionGoneMs } from "../../txn/txn.ts";

export interface ReadTimestamp {
  readonly readTs: Timestamp;
  /** True if the timestamp was just allocated. */
  readonly isNewest: boolean;
}

/** Returns a check that throws `tooOld` once the safe point has passed the read timestamp. */
export function watchSafePoint(
  { clock, safePoint }: { readonly clock: Clock; readonly safePoint: () => Promise<Timestamp> },
  { readTs, isNewest }: ReadTimestamp,
  tooOld: (readTs: Timestamp) => Error,
): () => Promise<void> {
  // Skip the check at first: GC must retain versions for at least a short transaction's lifetime.
  const surelyMs = isNewest ? clock.monotonic() + transactionGoneMs : 0;
  return async () => {
    if (clock.monotonic() >= surelyMs && readTs < (await safePoint())) throw tooOld(readTs);
  };
}

/** Wraps a view so that `checkSafePoint` runs after every read. */
export function safePointView(view: StoredView, checkSafePoint: () => Promise<void>): StoredView {
  const whole = async <T>(read: Promise<T>): Promise<T> => {
    const found = await read;
    await checkSafePoint();
    return found;
  };
  return {
    readTs: view.readTs,
    get: (key) => whole(view.get(key)),
    getMany: (keys) => whole(view.getMany(keys)),
    scan: (range, options) => whole(view.scan(range, options)),
  };
}
