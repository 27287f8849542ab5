// The store's transactional commands (TiKV's storage/txn/commands), built on core's actions.

import type { Maybe } from "../../engine/engine.ts";
import type { Call } from "../../rpc/handlers.ts";
import { type CommandTimes, commandTimes, type TransactionalCommand } from "../commands.ts";
import type { ReadMemory } from "../read-memory.ts";
import { resolveLocks, scanLock } from "./lock-commands.ts";
import { pessimisticLock, rollbackLocks } from "./pessimistic-commands.ts";
import { bufferBatchGet, flushKeys } from "./pipelined-commands.ts";
import { gc } from "./range-commands.ts";
import { batchGet, get, scan } from "./read-commands.ts";
import { checkSecondaries, checkStatus, cleanup } from "./resolve-commands.ts";
import type { TxnScheduler } from "./txn-scheduler.ts";
import { batchRollback, commitKeys, prewrite, txnHeartBeat } from "./write-commands.ts";

/** All commands of a store must use the same scheduler. */
export function runTransactional(
  scheduler: TxnScheduler,
  command: TransactionalCommand,
  call: Call,
  reads?: ReadMemory,
): Maybe<object> {
  const times: CommandTimes<object> = commandTimes[command.type];
  const run = (): Maybe<object> => {
    for (const readTs of times.reads(command.value)) scheduler.times.raise(readTs);
    return runHandler(scheduler, command, call, reads);
  };
  if (times.notFuture === undefined) return run();
  const checked = scheduler.checkNotFuture(times.notFuture(command.value));
  return checked.then((regionError) => (regionError === null ? run() : { regionError }));
}

function runHandler(
  scheduler: TxnScheduler,
  { type, value }: TransactionalCommand,
  call: Call,
  reads?: ReadMemory,
): Maybe<object> {
  switch (type) {
    case "get":
      return get(scheduler, value, call);
    case "prewrite":
      return prewrite(scheduler, value, call);
    case "commit":
      return commitKeys(scheduler, value, call);
    case "batchGet":
      return batchGet(scheduler, value, call);
    case "scan":
      return scan(scheduler, value, call);
    case "pessimisticLock":
      return pessimisticLock(scheduler, value, call, reads);
    case "pessimisticRollback":
      return rollbackLocks(scheduler, value, call);
    case "flush":
      return flushKeys(scheduler, value, call);
    case "bufferBatchGet":
      return bufferBatchGet(scheduler, value, call);
    case "batchRollback":
      return batchRollback(scheduler, value, call);
    case "txnHeartBeat":
      return txnHeartBeat(scheduler, value, call);
    case "checkTxnStatus":
      return checkStatus(scheduler, value, call);
    case "checkSecondaryLocks":
      return checkSecondaries(scheduler, value, call);
    case "cleanup":
      return cleanup(scheduler, value, call);
    case "scanLock":
      return scanLock(scheduler, value, call);
    case "resolveLock":
      return resolveLocks(scheduler, value, call);
    case "gc":
      return gc(scheduler, value, call);
  }
}
