// Maps each unary gRPC method to its command.

import type { Tikv } from "../proto/tikvpb.ts";
import type { Handlers } from "../rpc/handlers.ts";
import type { CommandName, Commands } from "./commands.ts";

type Methods = (typeof Tikv)["methods"];

const commandOf = {
  KvGet: "get",
  KvScan: "scan",
  KvPrewrite: "prewrite",
  KvPessimisticLock: "pessimisticLock",
  KVPessimisticRollback: "pessimisticRollback",
  KvTxnHeartBeat: "txnHeartBeat",
  KvCheckTxnStatus: "checkTxnStatus",
  KvCheckSecondaryLocks: "checkSecondaryLocks",
  KvCommit: "commit",
  KvCleanup: "cleanup",
  KvBatchGet: "batchGet",
  KvBatchRollback: "batchRollback",
  KvScanLock: "scanLock",
  KvResolveLock: "resolveLock",
  KvGC: "gc",
  KvDeleteRange: "deleteRange",
  KvFlush: "flush",
  KvBufferBatchGet: "bufferBatchGet",
  RawGet: "rawGet",
  RawBatchGet: "rawBatchGet",
  RawPut: "rawPut",
  RawBatchPut: "rawBatchPut",
  RawDelete: "rawDelete",
  RawBatchDelete: "rawBatchDelete",
  RawScan: "rawScan",
  RawDeleteRange: "rawDeleteRange",
  RawBatchScan: "rawBatchScan",
  Coprocessor: "coprocessor",
  RawCoprocessor: "rawCoprocessor",
  KvPrepareFlashbackToVersion: "prepareFlashbackToVersion",
  KvFlashbackToVersion: "flashbackToVersion",
  GetHealthFeedback: "getHealthFeedback",
  BroadcastTxnStatus: "broadcastTxnStatus",
} as const satisfies { readonly [Name in keyof Methods]?: CommandName };

export function unaryCalls(commands: Commands): Handlers<Methods> {
  const calls = Object.entries(commandOf).map(([method, name]) => [method, commands[name]]);
  return Object.fromEntries(calls.filter(([, command]) => command !== undefined));
}
