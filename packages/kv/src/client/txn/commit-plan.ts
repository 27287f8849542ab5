// The commit plan (mutations, primary key and timestamps) and the dependencies of a commit.

import type { Timestamp } from "../../core/index.ts";
import { Op } from "../../proto/kvrpcpb.ts";
import type { Mutation } from "../../txn/write-buffer.ts";
import type { KeyCommands } from "../routing/key-commands.ts";
import type { BackgroundTasks } from "./background-tasks.ts";
import type { LockResolver } from "./lock-resolver.ts";
import type { Timestamps } from "./timestamps.ts";

export interface CommitMutation {
  /** kvrpcpb.Op */
  readonly op: number;
  /** The wire key, which includes the keyspace prefix. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface CommitPlan {
  readonly startTs: Timestamp;
  /** Not empty, sorted by key, and includes the primary. */
  readonly mutations: readonly CommitMutation[];
  readonly primary: Uint8Array;
  /** The for_update_ts of the pessimistic locks on all its keys; 0 in an optimistic transaction. */
  readonly forUpdateTs: Timestamp;
  /** Returns the for_update_ts that a key's pessimistic lock must have, or null for any. */
  readonly constraintOf?: (key: Uint8Array) => Timestamp | null;
  /** The transaction must not commit after this timestamp. */
  readonly maxCommitTs: Timestamp;
}

const opOf = { put: Op.put, delete: Op.del, lock: Op.lock } as const;
const nothing = Buffer.alloc(0);

export interface Written {
  readonly startTs: Timestamp;
  /** Not empty, and sorted by key. */
  readonly mutations: readonly Mutation[];
  /** The mutations' wire keys. */
  readonly keys: readonly Uint8Array[];
  /** Null in an optimistic transaction. */
  readonly locks: {
    readonly primary: Uint8Array | null;
    readonly forUpdateTs: Timestamp;
    constraintOf(key: Uint8Array): Timestamp | null;
  } | null;
  readonly maxCommitTs: Timestamp;
}

export function planOf({ keys, locks, mutations, ...times }: Written): CommitPlan {
  const planned = mutations.map(({ type, value }, at): CommitMutation => {
    return { op: opOf[type], key: keys[at] ?? nothing, value };
  });
  const primary = locks?.primary ?? keys[0] ?? nothing;
  // The primary can be locked but have no mutation, if a lock requested with it failed. It must
  // still be committed, because other clients read the transaction's status from it.
  const at = planned.findIndex(({ key }) => Buffer.compare(key, primary) >= 0);
  const next = at < 0 ? planned.length : at;
  if (Buffer.compare(planned[next]?.key ?? nothing, primary) !== 0) {
    planned.splice(next, 0, { op: Op.lock, key: primary, value: nothing });
  }
  const constraintOf = (key: Uint8Array) => locks?.constraintOf(key) ?? null;
  return {
    mutations: planned,
    primary,
    forUpdateTs: locks?.forUpdateTs ?? 0n,
    constraintOf,
    ...times,
  };
}

export interface CommitDeps {
  readonly commands: KeyCommands;
  readonly timestamps: Timestamps;
  readonly locks: LockResolver;
  readonly background: BackgroundTasks;
}
