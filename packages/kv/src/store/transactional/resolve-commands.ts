// The commands with which a client that meets a lock determines its transaction's status:
// CheckTxnStatus, CheckSecondaryLocks and Cleanup.

import {
  checkSecondaryLocks,
  checkTxnStatus,
  type Key,
  physicalMs,
  rollback,
  type TxnStatus,
} from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { Action } from "../../proto/kvrpcpb.ts";
import { currentTsOf, type ResponseOf } from "../commands.ts";
import { keyError, lockInfo } from "./key-errors.ts";
import type { TxnCommand } from "./txn-scheduler.ts";

export const checkStatus: TxnCommand<"checkTxnStatus"> = async (scheduler, request) => {
  const { context, primaryKey: key, lockTs: startTs, callerStartTs } = request;
  const currentTs = currentTsOf(request);
  const written = await scheduler.write({ context, keys: [key] }, (reader) => {
    const result = checkTxnStatus(reader, key, { ...request, startTs, callerStartTs, currentTs });
    if (!result.ok) return { modifies: [], response: { error: keyError(result.error) } };
    const { modifies, status } = result.value;
    return { modifies, response: statusResponse(key, status) };
  });
  return written.ok ? written.value.response : { regionError: written.error };
};

export const checkSecondaries: TxnCommand<"checkSecondaryLocks"> = async (scheduler, request) => {
  const written = await scheduler.write(request, (reader) =>
    checkSecondaryLocks(reader, request.keys, request.startVersion),
  );
  if (!written.ok) return { regionError: written.error };
  const { status } = written.value;
  if (status.type === "committed") return { commitTs: status.commitTs };
  if (status.type === "rolled-back") return {};
  return { locks: status.locks.map(({ key, lock }) => lockInfo(key, lock)) };
};

export const cleanup: TxnCommand<"cleanup"> = async (scheduler, request) => {
  const { context, key, startVersion: startTs, currentTs } = request;
  const written = await scheduler.write({ context, keys: [key] }, (reader) => {
    const lock = reader.lock(key);
    const isAlive =
      lock !== null &&
      lock.startTs === startTs &&
      currentTs !== 0n &&
      BigInt(physicalMs(startTs)) + lock.ttlMs >= BigInt(physicalMs(currentTs));
    if (isAlive) {
      return { modifies: [], response: { error: keyError({ code: "locked", key, lock }) } };
    }
    const result = rollback(reader, key, { startTs, protect: true });
    if (result.ok) return { modifies: result.value, response: {} };
    return { modifies: [], response: { commitVersion: result.error.commitTs } };
  });
  return written.ok ? written.value.response : { regionError: written.error };
};

function statusResponse(key: Key, status: TxnStatus): Draft<ResponseOf<"checkTxnStatus">> {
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
