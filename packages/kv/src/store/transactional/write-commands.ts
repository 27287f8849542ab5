// The writes that a transaction's own client sends: prewrite, commit, rollback and heartbeat.

import { commit, type Modify, rollback, txnHeartbeat } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { type KeyError, Op } from "../../proto/kvrpcpb.ts";
import type { RequestOf } from "../commands.ts";
import { keySizeError } from "../key-size.ts";
import { foreignKeyError } from "./foreign-keys.ts";
import { type KeyRejection, keyError } from "./key-errors.ts";
import { decidePrewrite } from "./prewrite-decision.ts";
import type { TxnCommand } from "./txn-scheduler.ts";

export const prewrite: TxnCommand<"prewrite"> = async (scheduler, request) => {
  const { context, mutations } = request;
  const keys = mutations.map(({ key }) => key);
  const kept = mutations.filter(({ op }) => op !== Op.del).map(({ key }) => key);
  const abort = foreignKeyError(context, kept) ?? checkKeySizes(request);
  if (abort !== null) return { errors: [{ abort }] };
  const isComputed = request.useAsyncCommit || request.tryOnePc;
  if (isComputed && scheduler.newestRead === null) await scheduler.syncMaxTs();
  const hasValues = mutations.some(addsValue);
  const written = await scheduler.write({ context, keys, hasValues }, (reader) =>
    decidePrewrite(reader, request, {
      maxTs: scheduler.newestRead,
      tooOld: scheduler.safePoint.check(request.startVersion),
    }),
  );
  if (!written.ok) return { regionError: written.error };
  const { errors, minCommitTs, onePcCommitTs } = written.value;
  return { errors, minCommitTs, onePcCommitTs };
};

export function addsValue({ op }: { readonly op: number }): boolean {
  return op === Op.put || op === Op.insert;
}

/** Returns the error for the first key that is too long to get a value, or null. */
export function checkKeySizes({
  context,
  mutations,
}: RequestOf<"flush" | "prewrite">): string | null {
  for (const mutation of mutations) {
    const error = addsValue(mutation) ? keySizeError(mutation.key, context) : null;
    if (error !== null) return error;
  }
  return null;
}

export const commitKeys: TxnCommand<"commit"> = async (scheduler, request) => {
  const { startVersion: startTs, commitVersion: commitTs } = request;
  const written = await scheduler.write(request, (reader) =>
    decideAll(request.keys, (key) => commit(reader, key, { startTs, commitTs })),
  );
  if (!written.ok) return { regionError: written.error };
  const { error } = written.value;
  return error === null ? { commitVersion: commitTs } : { error };
};

export const batchRollback: TxnCommand<"batchRollback"> = async (scheduler, request) => {
  const { startVersion: startTs } = request;
  const written = await scheduler.write(request, (reader) =>
    decideAll(request.keys, (key) => rollback(reader, key, { startTs, protect: false })),
  );
  return written.ok ? { error: written.value.error } : { regionError: written.error };
};

export const txnHeartBeat: TxnCommand<"txnHeartBeat"> = async (scheduler, request) => {
  const { context, primaryLock: key, startVersion: startTs, minCommitTs } = request;
  const options = { startTs, ttlMs: request.adviseLockTtl, minCommitTs };
  const written = await scheduler.write({ context, keys: [key] }, (reader) => {
    const result = txnHeartbeat(reader, key, options);
    if (!result.ok) return { modifies: [], response: { error: keyError(result.error) } };
    const { modifies, lock } = result.value;
    return { modifies, response: { lockTtl: lock.ttlMs } };
  });
  return written.ok ? written.value.response : { regionError: written.error };
};

export interface AllDecided {
  readonly modifies: readonly Modify[];
  /** If this is set, nothing is written. */
  readonly error: Draft<KeyError> | null;
}

/** Decides each item. The first error fails the whole command. */
export function decideAll<Item>(
  items: readonly Item[],
  decide: (
    item: Item,
  ) =>
    | { readonly ok: true; readonly value: readonly Modify[] }
    | { readonly ok: false; readonly error: KeyRejection },
): AllDecided {
  const modifies: Modify[] = [];
  for (const item of items) {
    const result = decide(item);
    if (!result.ok) return { modifies: [], error: keyError(result.error) };
    modifies.push(...result.value);
  }
  return { modifies, error: null };
}
