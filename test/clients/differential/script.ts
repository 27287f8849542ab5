// A script is one sequence of steps with a store's responses, in a form that any store can replay.

import { composeTimestamp, type Timestamp } from "@sampan/kv/core";
import type { Draft, kvrpcpb, Method, tikvpb } from "@sampan/kv/proto";

type Methods = (typeof tikvpb.Tikv)["methods"];
export type MethodName = keyof Methods;
export type RequestOf<Name extends MethodName> =
  Methods[Name] extends Method<infer Request, infer _> ? Draft<Request> & Routed : never;
export type ResponseOf<Name extends MethodName> =
  Methods[Name] extends Method<infer _, infer Response> ? Response : never;

interface Routed {
  /** A key of the region that gets the request. The default is the script's prefix. */
  readonly at?: Uint8Array;
}

/**
 * Besides calling a method, a step can:
 *
 * - `queue`: send a pessimistic lock request, and continue once it waits in the key's queue;
 * - `wake`: await the response to the queued request of a transaction;
 * - `pause`: let `ms` pass;
 * - `collect`: advance the GC safe point to `safePoint`, and wait until the store has collected.
 */
export type Action = MethodName | "queue" | "wake" | "pause" | "collect";

/** The fields of all requests that the suite sends. */
export type Request = Routed & { readonly ms?: number } & Draft<
    kvrpcpb.PrewriteRequest &
      kvrpcpb.PessimisticLockRequest &
      kvrpcpb.ResolveLockRequest &
      kvrpcpb.CheckTxnStatusRequest &
      kvrpcpb.FlushRequest &
      kvrpcpb.ScanRequest &
      kvrpcpb.ScanLockRequest &
      kvrpcpb.RawBatchPutRequest &
      kvrpcpb.RawBatchScanRequest &
      kvrpcpb.RawCASRequest
  >;

/** The fields of the transactional responses that the suite looks into. */
export type Response = Draft<
  kvrpcpb.PrewriteResponse &
    kvrpcpb.ScanResponse &
    kvrpcpb.ScanLockResponse &
    Pick<kvrpcpb.CheckTxnStatusResponse, "commitVersion" | "lockTtl"> &
    Pick<kvrpcpb.MvccGetByKeyResponse, "info">
>;

export type Fields = Readonly<Record<string, unknown>>;

export interface Step {
  readonly action: Action;
  readonly request: Request;
  /** It has only what is compared (essentials.ts). */
  readonly response: Fields;
}

export interface Script {
  readonly kind: string;
  readonly seed: number;
  readonly number: number;
  /** The script's keys begin with this. */
  readonly prefix: Buffer;
  readonly steps: readonly Step[];
}

/** A script's timestamps count from here. A session moves them to the time at which it runs. */
export const epoch: Timestamp = 2n ** 58n;
/** A script's timestamps stay within these limits, so that those of two scripts never meet. */
export const span = { ms: 16, logical: 512 } as const;
/** Scripts that run together share this one timestamp. */
export const safePoint: Timestamp = epoch + composeTimestamp(span.ms / 2, 0);

/** Tells a timestamp near `origin` from the other 64-bit numbers, such as TTLs and hashes. */
export function isTimestamp(value: unknown, origin: Timestamp): value is Timestamp {
  return typeof value === "bigint" && value > origin - 2n ** 38n && value < origin + 2n ** 38n;
}

export function isMessage(value: unknown): value is Fields {
  const isObject = typeof value === "object" && value !== null;
  return isObject && !Array.isArray(value) && !(value instanceof Uint8Array);
}

/** Returns a copy of a message in which `change` has replaced each scalar. */
export function mapScalars<Value>(
  message: Value,
  change: (scalar: unknown, field: string) => unknown,
): Value {
  const visit = (value: unknown, field: string): unknown => {
    if (Array.isArray(value)) return value.map((item) => visit(item, field));
    if (!isMessage(value)) return change(value, field);
    const copy: Record<string, unknown> = {};
    for (const name in value) copy[name] = visit(value[name], name);
    return copy;
  };
  return visit(message, "") as Value;
}

/** Returns a copy of a message without the fields that protobuf would not send. */
export function withoutDefaults<Value>(message: Value): Value {
  if (Array.isArray(message)) return message.map(withoutDefaults) as Value;
  if (!isMessage(message)) return message;
  const copy: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(message)) {
    const isEmpty = (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;
    // API V1 is 0, and overrides the version that the store's context has.
    if ((value && !isEmpty) || name === "apiVersion") copy[name] = withoutDefaults(value);
  }
  return copy as Value;
}
