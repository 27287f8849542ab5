// Reads the MVCC history of one key: its remaining versions and its current lock.

import { type Env, IoError } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import { type MvccInfo, Op } from "../../proto/kvrpcpb.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { KeyScope } from "../routing/by-region.ts";

/** The type of a write record or a lock. */
export type KeyChange = "put" | "delete" | "lock" | "rollback" | "pessimistic-lock" | "shared-lock";

export interface KeyVersion {
  readonly change: KeyChange;
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
  /** Null except for a `put`. */
  readonly value: Buffer | null;
}

export interface KeyLock {
  readonly change: KeyChange;
  readonly startTs: Timestamp;
  /** The primary key, which determines the transaction's outcome. */
  readonly primary: Buffer;
  /** The value that a `put` will write. */
  readonly value: Buffer | null;
  /** The TTL in milliseconds from `startTs`. After it, any client may resolve the lock. */
  readonly ttlMs: number;
  /** 0 in an optimistic transaction. */
  readonly forUpdateTs: Timestamp;
  readonly isAsyncCommit: boolean;
}

export interface KeyHistory {
  readonly lock: KeyLock | null;
  /** Sorted newest first. */
  readonly versions: readonly KeyVersion[];
}

const changes: Readonly<Record<number, KeyChange>> = {
  [Op.put]: "put",
  [Op.del]: "delete",
  [Op.lock]: "lock",
  [Op.rollback]: "rollback",
  [Op.pessimisticLock]: "pessimistic-lock",
  [Op.sharedLock]: "shared-lock",
};

/** Fails with the `IoError` `refused` if the cluster has only raw keys. */
export async function readKeyHistory(
  env: Env,
  parts: { readonly scope: KeyScope; readonly retryTimeoutMs: number },
  key: Uint8Array,
): Promise<KeyHistory> {
  const { cluster, space } = parts.scope;
  const backoffer = new Backoffer(env, { forMs: parts.retryTimeoutMs });
  const wireKey = space.toWire(key);
  for (;;) {
    const region = await cluster.regions.withKey(space.regionKey(wireKey), backoffer);
    const answer = await cluster.call(
      space,
      region,
      (store, context, call) => store.MvccGetByKey({ context, key: wireKey }, call),
      backoffer,
    );
    if (answer === null) continue;
    if (answer.error !== "") throw new IoError("refused", answer.error);
    return historyOf(answer.info, (primary) => space.fromWire(primary));
  }
}

function historyOf(info: MvccInfo | null, ownKey: (wireKey: Uint8Array) => Buffer): KeyHistory {
  if (info === null) return { lock: null, versions: [] };
  const { lock, writes } = info;
  // Short values are inlined in the write record or the lock; long ones are stored separately.
  const values = new Map(info.values.map(({ startTs, value }) => [startTs, value]));
  const putBy = (row: (typeof writes)[number] | NonNullable<typeof lock>) => {
    if (row.type !== Op.put) return null;
    const isShort = row.shortValue.length > 0;
    return Buffer.from(isShort ? row.shortValue : (values.get(row.startTs) ?? []));
  };
  return {
    lock: lock && {
      change: changeOf(lock.type),
      startTs: lock.startTs,
      primary: ownKey(lock.primary),
      value: putBy(lock),
      ttlMs: Number(lock.ttl),
      forUpdateTs: lock.forUpdateTs,
      isAsyncCommit: lock.useAsyncCommit,
    },
    versions: writes.map((write) => ({
      change: changeOf(write.type),
      startTs: write.startTs,
      commitTs: write.commitTs,
      value: putBy(write),
    })),
  };
}

function changeOf(type: number): KeyChange {
  const change = changes[type];
  if (change !== undefined) return change;
  throw new IoError("unsupported", `the store returned an unknown write type: ${type}`);
}
