// What another client does when it meets a lock of a transaction.

import { latest, type Timestamp, timestampMax } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import { type Sequence, sorted } from "./sequence.ts";
import type { Transaction } from "./transaction.ts";

const { Action } = kvrpcpb;

export async function checkAndResolve(sequence: Sequence, txn: Transaction): Promise<unknown> {
  const { choices, session } = sequence;
  const { chance, pick, some } = choices;
  const { startVersion } = txn;
  const resolve = (commitVersion: Timestamp) =>
    session.send(
      "KvResolveLock",
      pick([
        { startVersion, commitVersion },
        { startVersion, commitVersion, keys: sorted(some(txn.lockedKeys)) },
        { txnInfos: [{ txn: startVersion, status: commitVersion }] },
      ]),
    );
  const now = sequence.tick();
  const request = {
    primaryKey: txn.primary,
    lockTs: startVersion,
    callerStartTs: pick([now, now, pick(sequence.timestamps), 0n, timestampMax]),
    currentTs: chance(0.25) ? timestampMax : now,
    rollbackIfNotExist: chance(0.4),
    resolvingPessimisticLock: txn.isPessimistic && chance(0.5),
    verifyIsPrimary: chance(0.8),
  };
  const { action, commitVersion, lockInfo, lockTtl } = await session.send(
    "KvCheckTxnStatus",
    request,
  );
  if (!sequence.isOk || chance(0.2)) return;
  if (commitVersion !== 0n) return resolve(commitVersion);
  if (action === Action.ttlExpirePessimisticRollback || action === Action.lockNotExistDoNothing) {
    const keys = chance(0.3) ? [] : sorted(some(txn.keys));
    return session.send("KVPessimisticRollback", { startVersion, forUpdateTs: timestampMax, keys });
  }
  if (lockTtl === 0n) return resolve(0n);
  if (!lockInfo?.useAsyncCommit) return;

  const { secondaries: keys, minCommitTs } = lockInfo;
  if (keys.length === 0) return resolve(minCommitTs);
  const { commitTs, locks } = await session.send("KvCheckSecondaryLocks", { keys, startVersion });
  if (!sequence.isOk) return;
  if (locks.some(({ useAsyncCommit }) => !useAsyncCommit))
    return session.send("KvCheckTxnStatus", { ...request, forceSyncCommit: true });
  if (locks.length < keys.length) return resolve(commitTs);
  return resolve(latest(minCommitTs, ...locks.map((lock) => lock.minCommitTs)));
}
