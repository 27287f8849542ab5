// The lease that lets one registry process at a time recompute outdated scan results. It only avoids
// repeated work: two processes that recompute one result store the same thing.

import { isDueAt, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { runTransaction } from "../../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../../meta/record-bytes.ts";
import { recomputeLeaseKey } from "../records/scan-keys.store.ts";

const recordVersion = 1;
export const leaseMs = 30_000;

interface Lease {
  readonly token: string;
  readonly untilMs: number;
}

/** Returns the token of the process that holds the lease, or null. */
export async function readHolder(reader: Reader, nowMs: number): Promise<string | null> {
  const value = await reader.get(recomputeLeaseKey());
  const lease = value === null ? null : decodeJson<Lease>(value, recordVersion);
  return lease !== null && !isDueAt(lease.untilMs, leaseMs, nowMs) ? lease.token : null;
}

/** Takes or renews the lease. Returns false if another process holds it, or if the commit fails. */
export async function holdLease(store: Store, token: string, nowMs: number): Promise<boolean> {
  const held = await runTransaction<boolean, never>(store, async (transaction) => {
    if (((await readHolder(transaction, nowMs)) ?? token) !== token) return ok(false);
    const lease: Lease = { token, untilMs: nowMs + leaseMs };
    transaction.put(recomputeLeaseKey(), encodeJson(recordVersion, lease));
    return ok(true);
  });
  return held.ok && held.value;
}

/** If the commit fails, the lease expires. */
export async function releaseLease(store: Store, token: string): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    if ((await readHolder(transaction, 0)) === token) transaction.delete(recomputeLeaseKey());
    return ok(null);
  });
}
