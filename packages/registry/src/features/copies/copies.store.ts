// Records where the registries of a store run, and whether the store is a copy.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { blobOwnership, findBlobOwnership } from "../../meta/blob-ownership.ts";
import { type Copy, copyRecord, readCopy } from "../../meta/copy.ts";
import { single } from "../../meta/key-formats.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { json, table } from "../../meta/table.ts";
import { renewIncarnation } from "../backup/origin.store.ts";
import { proofOf } from "./challenge.core.ts";
import {
  type Arrival,
  afterArrival,
  type Change,
  changeOf,
  type Keys,
  type Whereabouts,
} from "./whereabouts.core.ts";

/** Backups leave it out, so a restored registry looks for no original. */
export const whereabouts = table({
  prefix: ["backup", 18],
  key: single,
  value: json<Whereabouts>(),
  name: "the addresses of the installation's registries",
  ifDamaged: "absent",
  repair: "delete",
});

export function readStanding(store: Store): Promise<[Whereabouts | null, Copy | null]> {
  return withSnapshot(store, (reader) =>
    Promise.all([whereabouts.get(reader, null), readCopy(reader)]),
  );
}

export async function answerChallenge({ random }: Env, store: Store, nonce: string) {
  const [known, copy] = await readStanding(store);
  // A copy must not stop another installation. Its answer looks like any other.
  const keys =
    known === null || copy !== null
      ? [random.uuid(), random.uuid()]
      : [known.storeKey, known.placeKey];
  const salt = random.uuid();
  return { salt, proofs: keys.map((key) => proofOf(key, nonce, salt)) };
}

/** Writes nothing if the registry starts where it ran before. */
export function recordArrival(
  env: Env,
  store: Store,
  arrival: Arrival,
): Promise<Result<Change, CommitFailure>> {
  const fresh = freshKeys(env);
  return runTransaction<Change, never>(store, async (transaction) => {
    const known = await whereabouts.get(transaction, null);
    const change = changeOf(known, arrival);
    if (change === "none") return ok(change);
    const nowMs = env.clock.now();
    whereabouts.put(transaction, null, afterArrival(known, arrival, { fresh, nowMs }));
    if (change === "store") await renewIncarnation(transaction, env.random.uuid());
    return ok(change);
  });
}

/**
 * Returns false if the search has ended, or if lost commits have made `key` the store's own again. The
 * registry that proved it may then be one of this store.
 */
export function markFound(
  env: Env,
  store: Store,
  { key, original }: { readonly key: string; readonly original: string },
): Promise<Result<boolean, CommitFailure>> {
  return runTransaction<boolean, never>(store, async (transaction) => {
    const known = await whereabouts.get(transaction, null);
    if (known?.search?.keys.includes(key) !== true) return ok(false);
    if ((await readCopy(transaction)) !== null) return ok(true);
    // The write makes this conflict with `connect`.
    whereabouts.put(transaction, null, { ...known, search: null });
    copyRecord.put(transaction, null, { kind: "found", sinceMs: env.clock.now(), original });
    await renewIncarnation(transaction, env.random.uuid());
    return ok(true);
  });
}

export function disconnect(env: Env, store: Store): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    if ((await readCopy(transaction))?.kind === "disconnected") return ok(null);
    copyRecord.put(transaction, null, { kind: "disconnected", sinceMs: env.clock.now() });
    await renewIncarnation(transaction, env.random.uuid());
    return ok(null);
  });
}

export interface Connected {
  /** The reason for the hold that has ended. */
  readonly ended: Copy["kind"] | "new-database" | "none";
  /** The URL at which the original once answered. */
  readonly original?: string;
}

/**
 * Ends the mark of a copy, or else the wait after a new database address: a known copy may share its blobs
 * with a stopped original. Also ends the search, which would otherwise undo the administrator's decision.
 */
export function connect(env: Env, store: Store): Promise<Result<Connected, CommitFailure>> {
  return runTransaction<Connected, never>(store, async (transaction) => {
    const known = await whereabouts.get(transaction, null);
    const copy = await readCopy(transaction);
    // A snapshot still has keys of its original, and would stop the original by proving them.
    const keys = copy === null ? {} : freshKeys(env);
    if (known !== null) whereabouts.put(transaction, null, { ...known, ...keys, search: null });
    if (copy === null) {
      const hasWaited = await endWaitForOriginal(transaction, env.clock.now());
      return ok({ ended: hasWaited ? "new-database" : "none" });
    }
    copyRecord.delete(transaction, null);
    const { kind, original } = copy;
    return ok({ ended: kind, ...(original !== undefined && { original }) });
  });
}

/**
 * The check of the claims then removes the old ones, which a running original still has time to notice.
 * Returns false if there is no wait.
 */
async function endWaitForOriginal(transaction: Transaction, nowMs: number): Promise<boolean> {
  const ownership = await findBlobOwnership(transaction);
  const current = ownership?.current;
  if (!ownership || current?.doubt === undefined) return false;
  if (current.doubt.claims.length === 0) return true;
  const doubt = { ...current.doubt, untilMs: nowMs };
  blobOwnership.put(transaction, null, { ...ownership, current: { ...current, doubt } });
  return true;
}

function freshKeys({ random }: Env): Keys {
  return { storeKey: random.uuid(), placeKey: random.uuid() };
}
