// Resolves the locks below a safe point. Scanning a region for locks wakes it, so the stores are asked
// where the old locks are, and only those regions are scanned. If a store cannot tell, all are.
//
// A store that is down is skipped. Other replicas have its locks, and Sampan's stores never collect a
// version that a missed lock depends on (store/gc-limit.ts).

import type { Env } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { ScanLockRequest } from "../../proto/kvrpcpb.ts";
import { keyAfter } from "../keys.ts";
import { Backoffer } from "../routing/backoffer.ts";
import { walkRegions } from "../routing/by-region.ts";
import type { Cluster } from "../routing/cluster.ts";
import type { Placement } from "../routing/placement.ts";
import { statusOf, unimplemented } from "../transport.ts";
import { failureOf } from "../txn/key-errors.ts";
import type { TransactionDeps } from "../txn/transaction.ts";

export interface OldLocksDeps extends TransactionDeps {
  readonly cluster: Pick<Cluster, "callStore">;
  readonly placement: Placement;
}

const locksMax = 1_024;
const noKey = Buffer.alloc(0);

/** Returns false if a lock belongs to a live transaction. */
export async function resolveOldLocks(
  env: Env,
  deps: OldLocksDeps,
  maxVersion: Timestamp,
): Promise<boolean> {
  const { cluster } = deps.commands.scope;
  const space = deps.commands.scope.space.ofAllKeyspaces();
  const backoffer = () => new Backoffer(env, { forMs: deps.retryTimeoutMs });
  let areSettled = true;

  /** Resolves the locks from the key to the end of its region, and returns that end. */
  async function resolveRegion(key: Uint8Array): Promise<Uint8Array | null> {
    let reached: Uint8Array | null = null;
    const walk = { range: { start: key, end: space.all.end }, reverse: false, backoffer };
    await walkRegions({ cluster, space }, walk, async ({ region, start, end }, until) => {
      const value = { maxVersion, startKey: start, endKey: end ?? noKey, limit: locksMax };
      const answer = await cluster.command(space, region, { type: "scanLock", value }, until);
      if (answer === null) return "again";
      if (answer.error !== null) throw failureOf(answer.error);
      areSettled = (await deps.locks.clearDead(answer.locks, until)) && areSettled;
      reached = end;
      const last = answer.locks.at(-1);
      return last === undefined || answer.locks.length < locksMax ? "stop" : keyAfter(last.key);
    });
    return reached;
  }

  async function resolveStore(id: bigint): Promise<"resolved" | "down" | "unsupported"> {
    for (let from: Uint8Array | null = space.all.start; from !== null; ) {
      const request: Draft<ScanLockRequest> = { maxVersion, startKey: from };
      let key: Uint8Array | undefined;
      try {
        const found = await deps.cluster.callStore(
          id,
          (store, call) => store.SampanFindLock(request, call),
          backoffer(),
        );
        if (found.error !== null) return "unsupported";
        key = found.locks[0]?.key;
      } catch (error) {
        return statusOf(error) === unimplemented ? "unsupported" : "down";
      }
      from = key === undefined ? null : await resolveRegion(key);
    }
    return "resolved";
  }

  const { stores } = await deps.placement.ask(backoffer(), ({ pd, header }, signal) =>
    pd.GetAllStores({ header, excludeTombstoneStores: true }, { signal }),
  );
  let isDone = false;
  for (const { id } of stores) {
    const outcome = await resolveStore(id);
    if (outcome === "down") continue;
    isDone = outcome === "resolved";
    if (!isDone) break;
  }
  let from: Uint8Array | null = isDone ? null : space.all.start;
  while (from !== null) from = await resolveRegion(from);
  return areSettled;
}
