// The PessimisticLock and PessimisticRollback commands, including the wait for a conflicting lock.

import {
  acquirePessimisticLock,
  type Key,
  type Lock,
  type Modify,
  type MvccReader,
  type PessimisticLockResult,
  pessimisticRollback,
  type Wait,
} from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  Assertion,
  type KeyError,
  Op,
  PessimisticLockKeyResultType as ResultType,
  PessimisticLockWakeUpMode as WakeUpMode,
} from "../../proto/kvrpcpb.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { deadlockError, keyError } from "./key-errors.ts";
import { resolveRegionLocks } from "./lock-commands.ts";
import type { Waiting } from "./lock-waits.ts";
import type { KeyLock } from "./read-times.ts";
import { rowValue } from "./read-view.ts";
import type { Decision, TxnCommand, TxnScheduler } from "./txn-scheduler.ts";

/** The longest and the default wait. After it, the client checks the lock holder's status. */
const waitMsMax = 1000;

type Request = RequestOf<"pessimisticLock">;
type Response = Draft<ResponseOf<"pessimisticLock">>;

interface LockDecision extends Decision {
  readonly acquired: readonly PessimisticLockResult[];
  readonly error: Draft<KeyError> | null;
  /** The conflicting lock, which the request may wait for. */
  readonly met: { readonly key: Key; readonly lock: Lock } | null;
}

export const pessimisticLock: TxnCommand<"pessimisticLock"> = async (
  scheduler,
  request,
  { signal },
) => {
  const { context, mutations, waitTimeout, startVersion: waiter } = request;
  const keys = mutations.map(({ key }) => key);
  const waitMs = waitTimeout <= 0n ? waitMsMax : Math.min(Number(waitTimeout), waitMsMax);
  const untilMs = scheduler.env.clock.monotonic() + (waitTimeout < 0n ? 0 : waitMs);
  scheduler.times.raise(request.forUpdateTs);
  // The lock that a request in the normal wake-up mode waited for, once it is released.
  let released: LockDecision["met"] = null;
  for (;;) {
    const waiting: Waiting[] = [];
    const written = await scheduler.write(
      { context, keys },
      (reader): LockDecision => {
        const tooOld = scheduler.safePoint.check(request.startVersion);
        if (tooOld !== null) return rejected(tooOld);
        if (released === null) return lockAll(reader, request);
        return conflictAfterWait(reader, request, released);
      },
      ({ met }) => {
        if (met === null) return;
        const wait: Wait = { waiter, holder: met.lock.startTs, key: met.key };
        waiting.push(scheduler.waits.begin(wait, untilMs, signal));
      },
    );
    if (!written.ok) return { regionError: written.error };
    const { acquired, error } = written.value;
    if (error === null) return lockResponse(scheduler, request, acquired);
    const [wait] = waiting;
    if (wait?.type === "deadlock") return { errors: [deadlockError(wait.chain)] };
    const end = wait === undefined ? "over" : await wait.end;
    if (end === "over") return failure(request, error);
    if (end !== "released") return { errors: [deadlockError(end.chain)] };
    if (request.wakeUpMode !== WakeUpMode.wakeUpModeForceLock) released = written.value.met;
  }
};

async function lockResponse(
  scheduler: TxnScheduler,
  request: Request,
  acquired: readonly PessimisticLockResult[],
): Promise<Response> {
  const values: Uint8Array[] = [];
  for (const { row } of acquired)
    values.push(row === null ? noValue : await rowValue(scheduler.engine, row, null));
  if (request.wakeUpMode === WakeUpMode.wakeUpModeForceLock) {
    const results = acquired.map(({ row, conflictTs }, index) => ({
      type:
        conflictTs === null ? ResultType.lockResultNormal : ResultType.lockResultLockedWithConflict,
      value: values[index],
      existence: row !== null,
      lockedWithConflictTs: conflictTs ?? 0n,
    }));
    return { results };
  }
  const notFounds = acquired.map(({ row }) => row === null);
  if (request.returnValues) return { values, notFounds };
  return request.checkExistence ? { notFounds } : {};
}

export const rollbackLocks: TxnCommand<"pessimisticRollback"> = async (scheduler, request) => {
  const { context, startVersion: startTs, forUpdateTs } = request;
  const giveBack = async (keys: readonly Key[]) => {
    const written = await scheduler.write({ context, keys }, (reader) => ({
      modifies: keys.flatMap((key) => pessimisticRollback(reader, key, { startTs, forUpdateTs })),
    }));
    return written.ok ? null : { regionError: written.error };
  };
  if (request.keys.length > 0) return (await giveBack(request.keys)) ?? {};
  // Without keys, roll back all of the transaction's pessimistic locks in the region.
  const isOne = ({ lock }: KeyLock) => lock.startTs === startTs && lock.type === "pessimistic";
  const giveFound = (found: readonly KeyLock[]) => giveBack(found.map(({ key }) => key));
  return (await resolveRegionLocks(scheduler, { context, isOne }, giveFound)) ?? {};
};

const noValue = Buffer.alloc(0);

/** Locks all the keys or none. */
function lockAll(reader: MvccReader, request: Request): LockDecision {
  const modifies: Modify[] = [];
  const acquired: PessimisticLockResult[] = [];
  for (const { op, key, assertion } of request.mutations) {
    if (op !== Op.pessimisticLock) {
      return rejected({ abort: `pessimistic lock operation ${op} is not supported` });
    }
    const result = acquirePessimisticLock(reader, key, {
      primary: request.primaryLock,
      startTs: request.startVersion,
      ttlMs: request.lockTtl,
      forUpdateTs: request.forUpdateTs,
      minCommitTs: request.minCommitTs,
      shouldNotExist: assertion === Assertion.notExist,
      read: request.returnValues ? "value" : request.checkExistence ? "existence" : "nothing",
      onlyIfExists: request.lockOnlyIfExists,
      allowConflict: request.wakeUpMode === WakeUpMode.wakeUpModeForceLock,
    });
    if (!result.ok) {
      const { error } = result;
      const met = error.code === "locked" ? error : null;
      return { ...rejected(keyError(error, request.primaryLock)), met };
    }
    acquired.push(result.value);
    modifies.push(...result.value.modifies);
  }
  return { modifies, acquired, error: null, met: null };
}

/**
 * As in TiKV, a waiter in the normal wake-up mode gets a write conflict however the holder ended,
 * and its client retries with a new for_update_ts. Only the force-lock mode takes over the lock.
 */
function conflictAfterWait(
  reader: MvccReader,
  request: Request,
  { key, lock }: KeyLock,
): LockDecision {
  const { error } = lockAll(reader, request);
  if (error?.conflict != null) return rejected(error);
  const conflict = {
    code: "write-conflict",
    reason: "pessimistic-retry",
    key,
    startTs: request.startVersion,
    conflictStartTs: lock.startTs,
    conflictCommitTs: 0n,
  } as const;
  return rejected(keyError(conflict, request.primaryLock));
}

function rejected(error: Draft<KeyError>): LockDecision {
  return { modifies: [], acquired: [], error, met: null };
}

function failure({ wakeUpMode, mutations }: Request, error: Draft<KeyError>): Response {
  if (wakeUpMode !== WakeUpMode.wakeUpModeForceLock) return { errors: [error] };
  return { errors: [error], results: mutations.map(() => ({ type: ResultType.lockResultFailed })) };
}
