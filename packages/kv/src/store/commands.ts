// The store's commands, and the table of the checks that dispatch.ts runs for each. A command is the
// same whether it arrives as a unary call or in a BatchCommands frame. The names are those of the
// frame's oneof fields.

import { type Timestamp, timestampMax } from "../core/index.ts";
import type { Draft } from "../proto/codec.ts";
import type { RegionError } from "../proto/errorpb.ts";
import { Op } from "../proto/kvrpcpb.ts";
import type { CommandRequest, CommandResponse, Tikv } from "../proto/tikvpb.ts";
import type { Call } from "../rpc/handlers.ts";

export type CommandName = CommandRequest["type"];
export type RequestOf<Name extends CommandName> = Extract<CommandRequest, { type: Name }>["value"];
export type ResponseOf<Name extends CommandName> = Extract<
  CommandResponse,
  { type: Name }
>["value"];

export type Command<Name extends CommandName> = (
  request: RequestOf<Name>,
  call: Call,
) => Draft<ResponseOf<Name>> | Promise<Draft<ResponseOf<Name>>>;

export type Commands = { readonly [Name in CommandName]?: Command<Name> };

/** The error field that every command response has. */
export interface Rejected {
  readonly regionError: Draft<RegionError>;
}

export interface Checks {
  /** The command's unary gRPC method. */
  readonly method: keyof (typeof Tikv)["methods"] | null;
  /**
   * Builds the response to a transactional request that the store does not admit. If it is null, the
   * handler checks admission itself, as raw commands do once they have validated the request.
   */
  readonly reject: ((reason: string) => object) | null;
  /** It neither returns nor adds data. Some of these resolve the locks of an interrupted restore. */
  readonly isServedInRestore: boolean;
  /** A restore writes with it, or notifies each store. */
  readonly isSentByRestore: boolean;
  /** How a region in a flashback treats it. Old reads are those below the flashback's start. */
  readonly inFlashback: "rejected" | "old-reads" | "served";
  /**
   * It may commit a transaction. Clients that do not support `undeterminedResult` read any region
   * error as "nothing happened", so an unknown outcome must fail the RPC.
   */
  readonly mayCommit: boolean;
  /**
   * The request decides how many rows the response has. The coprocessor is not marked: it has its own
   * queue, so that long queries do not hold up the other requests of their stream.
   */
  readonly mayBeLarge: boolean;
  /**
   * How an overloaded store treats it (queued-work.ts). Finishing commands release or keep up locks, or
   * show that the store is alive. Writes wait only for their region's Raft group, never for a lock.
   */
  readonly queuesAs: "finishing" | "write" | "other";
}

/** Every row starts from this one, so that all have the same shape. */
export const defaultChecks: Checks = {
  method: null,
  reject: null,
  isServedInRestore: false,
  isSentByRestore: false,
  inFlashback: "rejected",
  mayCommit: false,
  mayBeLarge: false,
  queuesAs: "other",
};

/** Returns the checks of a transactional request that has no special treatment. */
export function txnChecks(reject: Checks["reject"]): Checks {
  return { ...defaultChecks, reject };
}

// Clients treat `abort` as final and do not retry.
const txn = txnChecks((abort) => ({ error: { abort } }));
const abortInList = (abort: string) => ({ errors: [{ abort }] });
const multiKey = txnChecks(abortInList);
const resolving: Checks = { ...txn, isServedInRestore: true, queuesAs: "finishing" };
const read: Checks = { ...txn, inFlashback: "old-reads" };
/** Older clients look for the error only in the pairs, and would otherwise see an empty result. */
const abortInPairs = (abort: string) => ({ error: { abort }, pairs: [{ error: { abort } }] });
const flashback: Checks = { ...txnChecks((error) => ({ error })), inFlashback: "served" };
const raw = defaultChecks;
const unsupported = defaultChecks;

const transactionalCommands = {
  get: { ...read, method: "KvGet" },
  batchGet: { ...read, method: "KvBatchGet", reject: abortInPairs, mayBeLarge: true },
  scan: { ...read, method: "KvScan", reject: abortInPairs, mayBeLarge: true },
  prewrite: {
    ...multiKey,
    method: "KvPrewrite",
    queuesAs: "write",
    mayCommit: true,
    isSentByRestore: true,
  },
  commit: { ...resolving, method: "KvCommit", mayCommit: true },
  flush: { ...multiKey, method: "KvFlush", queuesAs: "write" },
  bufferBatchGet: { ...txn, method: "KvBufferBatchGet", mayBeLarge: true },
  batchRollback: { ...resolving, method: "KvBatchRollback" },
  txnHeartBeat: { ...txn, method: "KvTxnHeartBeat", queuesAs: "finishing" },
  pessimisticLock: { ...multiKey, method: "KvPessimisticLock" },
  pessimisticRollback: { ...resolving, method: "KVPessimisticRollback", reject: abortInList },
  checkTxnStatus: { ...resolving, method: "KvCheckTxnStatus" },
  checkSecondaryLocks: { ...resolving, method: "KvCheckSecondaryLocks" },
  cleanup: { ...resolving, method: "KvCleanup" },
  scanLock: { ...resolving, method: "KvScanLock", queuesAs: "other", mayBeLarge: true },
  resolveLock: { ...resolving, method: "KvResolveLock" },
  gc: { ...txn, method: "KvGC" },
} satisfies { readonly [Name in CommandName]?: Checks };

export type TransactionalCommand = Extract<
  CommandRequest,
  { type: keyof typeof transactionalCommands }
>;

export interface CommandTimes<Request> {
  /** The command counts as a read at these timestamps: no later commit may get one of them, or less. */
  reads(request: Request): readonly Timestamp[];
  /** The command is rejected if one of these is far ahead of PD's time, and then reads nothing. */
  notFuture?(request: Request): readonly Timestamp[];
}

const noRead = { reads: () => [] };
const atVersion = { reads: ({ version }: { readonly version: Timestamp }) => [version] };
/** A rollback record is stored at start_ts, so no computed commit timestamp may equal that. */
const mayRollBack = {
  reads: ({ startVersion }: { readonly startVersion: Timestamp }) => [startVersion],
};

/**
 * What raises max_ts before a command runs. It covers every call of `update_max_ts` in TiKV's storage.
 * The coprocessor, backups and follower reads raise it through `ReadTimes.begin`.
 */
export const commandTimes: {
  readonly [Name in TransactionalCommand["type"]]: CommandTimes<RequestOf<Name>>;
} = {
  get: atVersion,
  batchGet: atVersion,
  scan: atVersion,
  bufferBatchGet: atVersion,
  scanLock: { reads: ({ maxVersion }) => [maxVersion] },
  prewrite: {
    reads: ({ mutations, startVersion }) => (mutations.some(checksAbsence) ? [startVersion] : []),
  },
  flush: { reads: ({ startTs }) => [startTs] },
  pessimisticLock: { reads: ({ forUpdateTs }) => [forUpdateTs] },
  checkTxnStatus: {
    reads: ({ lockTs, callerStartTs, currentTs }) => [lockTs, callerStartTs, currentTs],
    notFuture: (request) => [request.callerStartTs, currentTsOf(request)],
  },
  checkSecondaryLocks: mayRollBack,
  cleanup: { ...mayRollBack, notFuture: ({ currentTs }) => [currentTs] },
  batchRollback: mayRollBack,
  resolveLock: {
    reads: ({ startVersion, txnInfos }) => [startVersion, ...txnInfos.map(({ txn }) => txn)],
  },
  commit: noRead,
  txnHeartBeat: noRead,
  pessimisticRollback: noRead,
  gc: noRead,
};

export function checksAbsence({ op }: { readonly op: number }): boolean {
  return op === Op.insert || op === Op.checkNotExists;
}

/** To force a lock to expire, the Java client sends the largest i64, and other clients the largest u64. */
export function currentTsOf({ currentTs }: RequestOf<"checkTxnStatus">): Timestamp {
  return currentTs === 2n ** 63n - 1n ? timestampMax : currentTs;
}

export const commandTable: { readonly [Name in CommandName]: Checks } = {
  ...transactionalCommands,
  deleteRange: { ...txn, method: "KvDeleteRange", reject: (error) => ({ error }) },
  coprocessor: { ...read, method: "Coprocessor", reject: (otherError) => ({ otherError }) },

  rawGet: { ...raw, method: "RawGet" },
  rawBatchGet: { ...raw, method: "RawBatchGet", mayBeLarge: true },
  rawScan: { ...raw, method: "RawScan", mayBeLarge: true },
  rawBatchScan: { ...raw, method: "RawBatchScan", mayBeLarge: true },
  rawPut: { ...raw, method: "RawPut", queuesAs: "write", isSentByRestore: true },
  rawBatchPut: { ...raw, method: "RawBatchPut", queuesAs: "write", isSentByRestore: true },
  rawDelete: { ...raw, method: "RawDelete", queuesAs: "write" },
  rawBatchDelete: { ...raw, method: "RawBatchDelete", queuesAs: "write" },
  rawDeleteRange: { ...raw, method: "RawDeleteRange" },

  getHealthFeedback: {
    ...defaultChecks,
    method: "GetHealthFeedback",
    queuesAs: "finishing",
    isServedInRestore: true,
    isSentByRestore: true,
  },
  empty: { ...defaultChecks, queuesAs: "finishing", isServedInRestore: true },

  broadcastTxnStatus: { ...defaultChecks, method: "BroadcastTxnStatus" },
  prepareFlashbackToVersion: { ...flashback, method: "KvPrepareFlashbackToVersion" },
  flashbackToVersion: { ...flashback, method: "KvFlashbackToVersion" },

  rawCoprocessor: { ...unsupported, method: "RawCoprocessor" },
};
