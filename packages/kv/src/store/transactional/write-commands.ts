// The writes that a transaction's own client sends: prewrite, commit, rollback and heartbeat.

import { commit, type Modify, rollback, txnHeartbeat } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { type KeyError, Op } from "../../proto/kvrpcpb.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { keySizeError } from "../key-size.ts";
import { type KeyRejection, keyError } from "./key-errors.ts";
import type { KeyWriter } from "./key-writer.ts";
import { decidePrewrite } from "./prewrite-decision.ts";

export function createWriteCommands(store: KeyWriter) {
  const { times } = store;

  async function prewrite(request: RequestOf<"prewrite">): Promise<Draft<ResponseOf<"prewrite">>> {
    const { context, mutations } = request;
    for (const { op, key } of mutations) {
      const abort = op === Op.put || op === Op.insert ? keySizeError(key, context) : null;
      if (abort !== null) return { errors: [{ abort }] };
    }
    const keys = mutations.map(({ key }) => key);
    const isComputed = request.useAsyncCommit || request.tryOnePc;
    if (isComputed && store.newestRead === null) await store.syncMaxTs();
    const hasValues = mutations.some(({ op }) => op === Op.put || op === Op.insert);
    const written = await store.write({ context, keys, hasValues }, (reader) =>
      decidePrewrite(reader, request, {
        maxTs: store.newestRead,
        newest: store.newest,
        tooOld: store.safePoint.refusal(request.startVersion),
      }),
    );
    if (!written.ok) return { regionError: written.error };
    const { errors, minCommitTs, onePcCommitTs } = written.value;
    return { errors, minCommitTs, onePcCommitTs };
  }

  async function commitKeys(request: RequestOf<"commit">): Promise<Draft<ResponseOf<"commit">>> {
    const { startVersion: startTs, commitVersion: commitTs } = request;
    const written = await store.write(request, (reader) =>
      decideAll(request.keys, (key) => commit(reader, key, { startTs, commitTs })),
    );
    if (!written.ok) return { regionError: written.error };
    const { error } = written.value;
    return error === null ? { commitVersion: commitTs } : { error };
  }

  async function batchRollback(
    request: RequestOf<"batchRollback">,
  ): Promise<Draft<ResponseOf<"batchRollback">>> {
    const { startVersion: startTs } = request;
    // Raise max_ts, so that no computed commit_ts collides with the rollback record.
    times.raise(startTs);
    const written = await store.write(request, (reader) =>
      decideAll(request.keys, (key) => rollback(reader, key, { startTs, protect: false })),
    );
    return written.ok ? { error: written.value.error } : { regionError: written.error };
  }

  async function heartBeat(
    request: RequestOf<"txnHeartBeat">,
  ): Promise<Draft<ResponseOf<"txnHeartBeat">>> {
    const { context, primaryLock: key, startVersion: startTs, minCommitTs } = request;
    const options = { startTs, ttlMs: request.adviseLockTtl, minCommitTs };
    const written = await store.write({ context, keys: [key] }, (reader) => {
      const result = txnHeartbeat(reader, key, options);
      if (!result.ok) return { modifies: [], answer: { error: keyError(result.error) } };
      const { modifies, lock } = result.value;
      return { modifies, answer: { lockTtl: lock.ttlMs } };
    });
    return written.ok ? written.value.answer : { regionError: written.error };
  }

  return { prewrite, commit: commitKeys, batchRollback, txnHeartBeat: heartBeat };
}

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
