// hot path
// Describes a client's request to the request queue.

import { dataKey } from "../core/index.ts";
import type { Context } from "../proto/kvrpcpb.ts";
import type { Call } from "../rpc/handlers.ts";
import { type Refusal, refusalMessages } from "../rpc/overload-meter.ts";
import type { Work } from "../rpc/request-queue.ts";
import type { Checks, Rejected } from "./commands.ts";
import { nameOf } from "./transactional/sorted-names.ts";
import type { TxnScheduler } from "./transactional/txn-scheduler.ts";

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface QueuedRequest {
  readonly context?: Context | null;
  readonly forUpdateTs?: bigint;
  readonly waitTimeout?: bigint;
  readonly mutations?: readonly Pair[];
  readonly pairs?: readonly Pair[];
  readonly keys?: readonly Uint8Array[];
  readonly value?: Uint8Array;
}

/** The memory of a decoded row apart from its bytes. */
const rowBytes = 200;

export function workOf<Reply>(
  queuesAs: Checks["queuesAs"],
  request: QueuedRequest,
  call: Call,
  run: () => Reply | Rejected | Promise<Reply | Rejected>,
): Work<Reply | Rejected> {
  const { context } = request;
  const isWrite = queuesAs === "write";
  // The prewrite of a pessimistic transaction begins its commit, and other transactions wait for its locks.
  const holdsLocks = isWrite && (request.forUpdateTs ?? 0n) !== 0n;
  return {
    stage: holdsLocks ? "continuing" : isWrite || queuesAs === "other" ? "new" : queuesAs,
    group: isWrite ? Number(context?.regionId ?? 0) : null,
    mayWaitForLock: request.waitTimeout !== undefined,
    bytes: bytesOf(request),
    timeoutMs: context?.maxExecutionDurationMs ?? 0,
    call,
    run,
    refuse,
  };
}

/**
 * Returns true for a rollback that releases no lock. A client sends one for each prewrite that it gave up
 * on, so in an overload they can outnumber the commits many times, and each is a write.
 */
export function releasesNoLock(
  { locks, memoryLocks }: TxnScheduler,
  keys: readonly Uint8Array[],
): boolean {
  return keys.every((key) => {
    const name = nameOf(dataKey(key));
    return !locks.mayHaveName(name) && memoryLocks.get(name) === null;
  });
}

/** Clients would retry `ServerIsBusy` for minutes. After this error, they leave any later lock to expire. */
export const skippedRollback = {
  error: {
    retryable: "the server is overloaded, and has skipped a rollback that releases no lock",
  },
};

function bytesOf({ keys, mutations, pairs = mutations, value }: QueuedRequest): number {
  let bytes = value?.length ?? 0;
  if (pairs !== undefined) {
    for (const pair of pairs) bytes += rowBytes + pair.key.length + pair.value.length;
  }
  if (keys !== undefined) for (const key of keys) bytes += rowBytes + key.length;
  return bytes;
}

export function refuse(refusal: Refusal): Rejected {
  const reason = refusalMessages[refusal];
  return { regionError: { message: reason, serverIsBusy: { reason } } };
}
