// Reads the cluster's safe point from PD. Versions below it may have been garbage-collected.

import { type Env, IoError } from "@sampan/env";
import { latest, type Timestamp } from "../../core/index.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { Placement } from "../routing/placement.ts";
import { statusOf, unimplemented } from "../transport.ts";

/** The null keyspace, whose safe point applies to all keyspaces without one of their own. */
export const wholeCluster = { keyspaceId: 0xffff_ffff };

/** The etcd key in which client-go and TiDB look up the txn safe point before PD 9. */
export const savedSafePointKey = Buffer.from("/tidb/store/gcworker/saved_safe_point");

export interface SafePointDeps {
  readonly placement: Placement;
  readonly retryTimeoutMs: number;
}

/** Returns the safe point. A read below it may miss versions. */
export async function readSafePoint(
  env: Env,
  { placement, retryTimeoutMs }: SafePointDeps,
): Promise<Timestamp> {
  const backoffer = new Backoffer(env, { forMs: retryTimeoutMs });
  try {
    const { gcState } = await placement.ask(backoffer, ({ pd, header }, signal) =>
      pd.GetGCState({ header, keyspaceScope: wholeCluster, excludeGcBarriers: true }, { signal }),
    );
    return gcState?.txnSafePoint ?? 0n;
  } catch (error) {
    if (statusOf(error) !== unimplemented) throw error;
    // Before PD 9. Some programs, such as JuiceFS, advance only the GC safe point.
    const { safePoint } = await placement.ask(backoffer, ({ pd, header }, signal) =>
      pd.GetGCSafePoint({ header }, { signal }),
    );
    return latest(safePoint, (await readSavedSafePoint(placement, backoffer)) ?? 0n);
  }
}

/** Returns the value of `savedSafePointKey`, or null if no program has written it. */
export async function readSavedSafePoint(
  placement: Placement,
  backoffer: Backoffer,
): Promise<Timestamp | null> {
  const { kvs } = await placement.reach(backoffer, ({ etcd }, signal) =>
    etcd.Range({ key: savedSafePointKey }, { signal }),
  );
  const text = Buffer.from(kvs[0]?.value ?? []).toString();
  if (text === "") return null;
  if (/^\d{1,20}$/.test(text)) return BigInt(text);
  throw new IoError("corrupt", `cannot read the safe point: ${savedSafePointKey} is not a number`);
}
