// The GetLockWaitInfo call, which lists the transactions that wait for a lock on this store.

import type { Draft } from "../../proto/codec.ts";
import type { GetLockWaitInfoResponse } from "../../proto/kvrpcpb.ts";
import { keyHash } from "./key-hash.ts";
import type { LockWaits } from "./lock-waits.ts";

export function lockWaitInfo(waits: LockWaits): Draft<GetLockWaitInfoResponse> {
  const entries = waits.list().map(({ holder, key, waitedMs, waiter }) => {
    const waitTime = BigInt(Math.floor(waitedMs));
    return { txn: waiter, waitForTxn: holder, key, keyHash: keyHash(key), waitTime };
  });
  return { entries };
}
