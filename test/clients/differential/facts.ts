// What an intended difference may ask about a step whose responses differ.

import { isDeepStrictEqual } from "node:util";
import { latest, type Timestamp } from "@sampan/kv/core";
import { type Draft, kvrpcpb } from "@sampan/kv/proto";
import {
  epoch,
  isTimestamp,
  mapScalars,
  type Request,
  type Response,
  type Step,
} from "./script.ts";

export interface Facts {
  readonly request: Request;
  readonly tikv: Response;
  readonly sampan: Response;
  /** TiKV's steps before this one, and the one after it. */
  readonly before: readonly Step[];
  readonly next: Step | undefined;
}

type Lock = Draft<kvrpcpb.LockInfo>;

const noBytes = Buffer.alloc(0);

export function errorsOf({ error, errors = [], pairs = [] }: Response) {
  return [error, ...errors, ...pairs.map((pair) => pair.error)].flatMap((each) => each ?? []);
}

export function hasRcConflict(response: Response): boolean {
  const { rcCheckTs } = kvrpcpb.WriteConflictReason;
  return errorsOf(response).some(({ conflict }) => conflict?.reason === rcCheckTs);
}

export function startOf({ startVersion, startTs, lockTs, txnInfos }: Request) {
  return startVersion ?? startTs ?? lockTs ?? txnInfos?.[0]?.txn;
}

/** Returns whether an earlier step has rolled back keys of the transaction. */
export function isRolledBack({ before }: Facts, start: Timestamp | undefined): boolean {
  return before.some(({ action, request, response }) => {
    if (startOf(request) !== start || response["error"] !== undefined) return false;
    if (action === "KvResolveLock") return !request.commitVersion && !request.txnInfos?.[0]?.status;
    return action === "KvBatchRollback";
  });
}

/** Returns whether an earlier flush of the transaction has had the key, and met a lock. */
export function hasFailedFlush({ before, request: { key } }: Facts, start: Timestamp | undefined) {
  return before.some(
    ({ action, request, response }) =>
      action === "KvFlush" &&
      request.startTs === start &&
      request.mutations?.some((mutation) => isDeepStrictEqual(mutation.key, key)) &&
      errorsOf(response).some(({ locked }) => locked),
  );
}

/** Returns the timestamp at which one of the steps has committed the transaction. */
export function commitTsOf(steps: readonly Step[], start: Timestamp | undefined) {
  return steps
    .filter(({ request, response }) => startOf(request) === start && !("error" in response))
    .map(
      ({ request, response }) =>
        request.commitVersion ?? request.txnInfos?.[0]?.status ?? response["onePcCommitTs"],
    )
    .find((commitTs) => commitTs !== undefined);
}

/** Returns whether the lock scans agree, apart from the locks for which `isExplained` holds. */
export function locksAgree(facts: Facts, isExplained: (tikv?: Lock, sampan?: Lock) => boolean) {
  const [left = [], right = []] = [facts.tikv.locks, facts.sampan.locks];
  return [...left, ...right].every(({ key }) => {
    const [tikv, sampan] = [left, right].map((locks) =>
      locks.find((lock) => isDeepStrictEqual(lock.key, key)),
    );
    return isDeepStrictEqual(tikv, sampan) || isExplained(tikv, sampan);
  });
}

/** Returns the largest timestamp that the script has sent so far. */
export function newestSent({ before, request }: Facts): Timestamp {
  let newest = epoch;
  mapScalars([request, ...before.map((step) => step.request)], (value, field) => {
    if (field !== "maxCommitTs" && isTimestamp(value, epoch)) newest = latest(newest, value);
  });
  return newest;
}

/** Returns the request's ranges, from the lower bound to the upper one. */
export function boundsOf(request: Request): { low: Uint8Array; high: Uint8Array }[] {
  return (request.ranges ?? [request]).map(({ startKey = noBytes, endKey = noBytes }) =>
    request.reverse ? { low: endKey, high: startKey } : { low: startKey, high: endKey },
  );
}

export function hasEmptyRange(request: Request): boolean {
  return boundsOf(request).some(
    ({ low, high }) => high.length > 0 && Buffer.compare(low, high) >= 0,
  );
}

/** In API V2, a client gives the end of its keyspace for no bound. */
export function isUnboundedAbove(request: Request): boolean {
  return boundsOf(request).some(({ high }) => high.length === 0 || high.at(-1) === 1);
}

/** For sequences/regions.ts, where `at` starts a region of two letters, or else is in the first one. */
export function startsOutside(request: Request): boolean {
  if (request.at === undefined) return false;
  const at = Buffer.from(request.at);
  const [prefix, letter] = [at.subarray(0, -1), at.at(-1) ?? 0];
  const start = letter === "a".charCodeAt(0) ? prefix : at;
  const end = Buffer.concat([prefix, Buffer.of(letter + 2)]);
  return boundsOf(request).some(({ low, high }) =>
    request.reverse
      ? start.compare(high) >= 0 || end.compare(high) < 0
      : start.compare(low) > 0 || end.compare(low) <= 0,
  );
}
