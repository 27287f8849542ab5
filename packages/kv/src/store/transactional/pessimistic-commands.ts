// The PessimisticLock and PessimisticRollback commands, including the wait for a conflicting lock.

import {
  acquirePessimisticLock,
  type Key,
  type Lock,
  type Modify,
  type MvccReader,
  type PessimisticLockResult,
  pessimisticRollback,
} from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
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
import { rowValue } from "./stored-rows.ts";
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

interface LockCall {
  readonly scheduler: TxnScheduler;
  readonly request: Request;
  readonly signal: AbortSignal;
  /** The monotonic time at which waiting ends, or null before the first wait. */
  untilMs: number | null;
}

export const pessimisticLock: TxnCommand<"pessimisticLock"> = (scheduler, request, { signal }) => {
  return tryLock({ scheduler, request, signal, untilMs: null }, null);
};

/** `released` is the lock that a request in the normal wake-up mode has waited for. */
function tryLock(call: LockCall, released: KeyLock | null): Maybe<Response> {
  const { scheduler, request } = call;
  let waiting: Waiting | null = null;
  const written = scheduler.write(
    { context: request.context, keys: request.mutations.map(({ key }) => key) },
    (reader): LockDecision => {
      const tooOld = scheduler.safePoint.check(request.startVersion);
      if (tooOld !== null) return rejected(tooOld);
      return released === null
        ? lockAll(reader, request)
        : conflictAfterWait(reader, request, released);
    },
    ({ met }) => {
      if (met !== null) waiting = beginWait(call, met);
    },
  );
  const respond = (result: Awaited<typeof written>): Maybe<Response> => {
    if (!result.ok) return { regionError: result.error };
    const { acquired, error, met } = result.value;
    if (error === null) return withValues(call, acquired);
    if (waiting === null) return failure(request, error);
    if (waiting.type === "deadlock") return { errors: [deadlockError(waiting.chain)] };
    return waiting.end.then((end) => {
      if (end === "over") return failure(request, error);
      if (end !== "released") return { errors: [deadlockError(end.chain)] };
      return tryLock(call, request.wakeUpMode === WakeUpMode.wakeUpModeForceLock ? null : met);
    });
  };
  return written instanceof Promise ? written.then(respond) : respond(written);
}

function beginWait(call: LockCall, { key, lock }: KeyLock): Waiting {
  const { scheduler, request, signal } = call;
  const { waitTimeout, startVersion: waiter } = request;
  const waitMs = waitTimeout === 0n ? waitMsMax : Math.min(Number(waitTimeout), waitMsMax);
  call.untilMs ??= scheduler.env.clock.monotonic() + Math.max(0, waitMs);
  return scheduler.waits.begin({ waiter, holder: lock.startTs, key }, call.untilMs, signal);
}

/** Only long values need a read. */
function withValues(
  { request, scheduler }: LockCall,
  acquired: readonly PessimisticLockResult[],
): Maybe<Response> {
  const respond = (values: Uint8Array[]) => lockResponse(request, acquired, values);
  if (acquired.every(({ row }) => row === null || row.valueKey === null)) {
    return respond(acquired.map(({ row }) => row?.value ?? noValue));
  }
  const readAll = async (): Promise<Uint8Array[]> => {
    const values: Uint8Array[] = [];
    for (const { row } of acquired)
      values.push(row === null ? noValue : await rowValue(scheduler.engine, row, null));
    return values;
  };
  return readAll().then(respond);
}

function lockResponse(
  request: Request,
  acquired: readonly PessimisticLockResult[],
  values: Uint8Array[],
): Response {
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
  return { modifies, acquired, error: null, met: null, mayStayInMemory: detectsLoss(request) };
}

/**
 * A client that locks a key again after another transaction's commit hides the loss of its first lock.
 * client-rust does that in every put, and so does Sampan's client up to release 0.3.0 in every read for
 * update. Unlike client-go, they send no min_commit_ts.
 */
function detectsLoss({ minCommitTs }: Request): boolean {
  return minCommitTs !== 0n;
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
