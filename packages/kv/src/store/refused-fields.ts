// The responses to requests with a field that is not supported. Clients take a failed call for a broken
// connection and retry it, so the error goes into the response wherever that has a place for it.

import type { CommandRequest, Tikv } from "../proto/tikvpb.ts";
import { commandTable } from "./commands.ts";
import { refusePairs } from "./raw/raw-scans.ts";

type MethodName = keyof (typeof Tikv)["methods"];

const withErrorText: ReadonlySet<MethodName | null> = new Set<MethodName>([
  "RawGet",
  "RawPut",
  "RawBatchPut",
  "RawDelete",
  "RawBatchDelete",
  "RawDeleteRange",
  "RawGetKeyTTL",
  "RawCompareAndSwap",
  "RawChecksum",
  "RawCoprocessor",
  "UnsafeDestroyRange",
  "MvccGetByKey",
  "MvccGetByStartTs",
]);

const withPairs: ReadonlySet<MethodName | null> = new Set<MethodName>([
  "RawBatchGet",
  "RawScan",
  "RawBatchScan",
]);

/** Returns the response to a unary call, or null if the call must fail instead. */
export function refusedCall(method: MethodName | null, reason: string): object | null {
  if (withErrorText.has(method)) return { error: reason };
  if (withPairs.has(method)) return refusePairs({ context: null }, reason);
  const checks = Object.values(commandTable).find((each) => each.method === method);
  return checks?.reject?.(reason) ?? null;
}

/** Returns the response to a command in a BatchCommands frame, which cannot fail by itself. */
export function refusedCommand({ type }: CommandRequest, reason: string): object {
  return refusedCall(commandTable[type].method, reason) ?? refusePairs({ context: null }, reason);
}
