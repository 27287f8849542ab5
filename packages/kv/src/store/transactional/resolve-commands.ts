// The commands with which a client that meets a lock determines its transaction's status:
// CheckTxnStatus, CheckSecondaryLocks and Cleanup.

import {
  checkSecondaryLocks,
  checkTxnStatus,
  type Key,
  physicalMs,
  rollback,
  type TxnStatus,
  timestampMax,
} from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { Action } from "../../proto/kvrpcpb.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { keyError, lockInfo } from "./key-errors.ts";
import type { KeyWriter } from "./key-writer.ts";

/** The Java client sends this to force a lock to expire. Other clients send the largest u64. */
const signedMax = 2n ** 63n - 1n;

export function createResolveCommands(store: KeyWriter) {
  const { times } = store;

  async function checkStatus(
    request: RequestOf<"checkTxnStatus">,
  ): Promise<Draft<ResponseOf<"checkTxnStatus">>> {
    const { context, primaryKey: key, lockTs: startTs, callerStartTs } = request;
    const currentTs = request.currentTs === signedMax ? timestampMax : request.currentTs;
    const regionError = await store.refuseFuture([callerStartTs, currentTs]);
    if (regionError !== null) return { regionError };
    for (const readTs of [startTs, callerStartTs, currentTs]) times.raise(readTs);
    const written = await store.write({ context, keys: [key] }, (reader) => {
      const result = checkTxnStatus(reader, key, { ...request, startTs, callerStartTs, currentTs });
      if (!result.ok) return { modifies: [], answer: { error: keyError(result.error) } };
      const { modifies, status } = result.value;
      return { modifies, answer: statusAnswer(key, status) };
    });
    return written.ok ? written.value.answer : { regionError: written.error };
  }

  async function checkSecondaries(
    request: RequestOf<"checkSecondaryLocks">,
  ): Promise<Draft<ResponseOf<"checkSecondaryLocks">>> {
    times.raise(request.startVersion);
    const written = await store.write(request, (reader) =>
      checkSecondaryLocks(reader, request.keys, request.startVersion),
    );
    if (!written.ok) return { regionError: written.error };
    const { status } = written.value;
    if (status.type === "committed") return { commitTs: status.commitTs };
    if (status.type === "rolled-back") return {};
    return { locks: status.locks.map(({ key, lock }) => lockInfo(key, lock)) };
  }

  async function cleanup(request: RequestOf<"cleanup">): Promise<Draft<ResponseOf<"cleanup">>> {
    const { context, key, startVersion: startTs, currentTs } = request;
    const regionError = await store.refuseFuture([currentTs]);
    if (regionError !== null) return { regionError };
    times.raise(startTs);
    const written = await store.write({ context, keys: [key] }, (reader) => {
      const lock = reader.lock(key);
      const isAlive =
        lock !== null &&
        lock.startTs === startTs &&
        currentTs !== 0n &&
        BigInt(physicalMs(startTs)) + lock.ttlMs >= BigInt(physicalMs(currentTs));
      if (isAlive) {
        return { modifies: [], answer: { error: keyError({ code: "locked", key, lock }) } };
      }
      const result = rollback(reader, key, { startTs, protect: true });
      if (result.ok) return { modifies: result.value, answer: {} };
      return { modifies: [], answer: { commitVersion: result.error.commitTs } };
    });
    return written.ok ? written.value.answer : { regionError: written.error };
  }

  return {
    checkTxnStatus: checkStatus,
    checkSecondaryLocks: checkSecondaries,
    cleanup,
  };
}

function statusAnswer(key: Key, status: TxnStatus): Draft<ResponseOf<"checkTxnStatus">> {
  switch (status.type) {
    case "committed":
      return { commitVersion: status.commitTs };
    case "rolled-back":
      return { action: Action.noAction };
    case "expired":
      return { action: Action.ttlExpireRollback };
    case "pessimistic-lock-expired":
      return { action: Action.ttlExpirePessimisticRollback };
    case "missing-rolled-back":
      return { action: Action.lockNotExistRollback };
    case "missing":
      return { action: Action.lockNotExistDoNothing };
    case "locked": {
      const { lock, minCommitTsPushed } = status;
      const action = minCommitTsPushed ? Action.minCommitTSPushed : Action.noAction;
      return { lockTtl: lock.ttlMs, action, lockInfo: lockInfo(key, lock) };
    }
  }
}
