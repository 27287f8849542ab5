// Reaches the verdict on copies (base/meta/copy.ts), and ends it. See docs/development/adr/0069-copies.md.

import { type Env, errorMessage, IoError, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  blobOwnership,
  type CommitFailure,
  type Copy,
  copyRecord,
  findBlobOwnership,
  isCertain,
  isStoreFailure,
  json,
  type KnownLocation,
  readVerdict,
  runTransaction,
  single,
  table,
  withSnapshot,
} from "../../base/index.ts";
import { renewIncarnation } from "../backup/origin.store.ts";
import { proofOf } from "./challenge.core.ts";
import { isAt, isBackAt, type StoreLocation } from "./location.core.ts";
import {
  type Arrival,
  afterArrival,
  isKnown,
  type Keys,
  locationOf,
  placeOf,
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
    Promise.all([whereabouts.get(reader, null), readVerdict(reader)]),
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

/** Returns where the store was, if that is not `location`. A new store has been nowhere. */
async function findMove(reader: Reader, location: StoreLocation): Promise<KnownLocation | null> {
  const known = await whereabouts.get(reader, null);
  const fingerprint = known?.fingerprint ?? (await findBlobOwnership(reader))?.current?.fingerprint;
  if (fingerprint === undefined) return null;
  const from = locationOf(fingerprint, known?.places ?? []);
  return isAt(from, location) ? null : from;
}

/**
 * Marks a store that is not where it was, or that the operator disconnects. Call it before the start
 * replaces the claim on the blobs. Returns true if it has changed the claims. Throws if it cannot write.
 */
export async function judgeStore(
  env: Env,
  store: Store,
  location: StoreLocation,
  { isDisconnected }: { readonly isDisconnected: boolean },
): Promise<boolean> {
  async function examine(reader: Reader) {
    const [from, before] = await Promise.all([findMove(reader, location), readVerdict(reader)]);
    return from !== null || (isDisconnected && before?.kind !== "disconnected")
      ? { from, before }
      : null;
  }
  if ((await withSnapshot(store, examine)) === null) return false;
  const marked = await runTransaction<null, never>(store, async (transaction) => {
    const found = await examine(transaction);
    if (found === null) return ok(null);
    const { from, before } = found;
    const nowMs = env.clock.now();
    if (from !== null) {
      const place = placeOf(location, { host: "", urls: [], externalUrl: null });
      const known = await whereabouts.get(transaction, null);
      const next = afterArrival(known, { ...location, place }, { fresh: freshKeys(env), nowMs });
      whereabouts.put(transaction, null, next);
    }
    const copy: Copy = isDisconnected
      ? { kind: "disconnected", sinceMs: nowMs }
      : (before ?? { kind: "moved", sinceMs: nowMs, ...(from && { from }) });
    await mark(env, transaction, copy);
    await leaveClaims(transaction);
    return ok(null);
  }).catch((error: unknown) => {
    if (!isStoreFailure(error)) throw error;
    return { ok: false, error: { code: errorMessage(error) } };
  });
  if (marked.ok) return true;
  throw new IoError("io", `cannot record that this may be a copy (${marked.error?.code})`);
}

async function mark(env: Env, transaction: Transaction, copy: Copy): Promise<void> {
  copyRecord.put(transaction, null, copy);
  await renewIncarnation(transaction, env.random.uuid());
}

/** The claims on the blobs may be the original's, so no start replaces them, and no blob is deleted. */
async function leaveClaims(transaction: Transaction): Promise<void> {
  const ownership = await findBlobOwnership(transaction);
  if (ownership === null) return;
  const claims = [...ownership.claims, ...(ownership.left?.claims ?? [])];
  blobOwnership.put(transaction, null, { ...ownership, claims: [], left: { claims } });
}

/**
 * A process that reads the mark of a move at the old location shows that both locations are one store, as
 * when a pooler is added. This ends the verdict then, and returns true.
 */
export async function dismissMove(store: Store, location: StoreLocation): Promise<boolean> {
  const isSameStore = async (reader: Reader) => {
    const from = (await readVerdict(reader))?.from;
    return from !== undefined && isBackAt(from, location);
  };
  if (!(await withSnapshot(store, isSameStore))) return false;
  const ended = await runTransaction<null, never>(store, async (transaction) => {
    if (!(await isSameStore(transaction))) return ok(null);
    copyRecord.delete(transaction, null);
    const ownership = await findBlobOwnership(transaction);
    if (ownership === null) return ok(null);
    const claims = [...ownership.claims, ...(ownership.left?.claims ?? [])];
    blobOwnership.put(transaction, null, { claims, current: ownership.current });
    return ok(null);
  });
  return ended.ok;
}

/** Writes nothing if the registry starts where it ran before. */
export function recordArrival(
  env: Env,
  store: Store,
  arrival: Arrival,
): Promise<Result<null, CommitFailure>> {
  const fresh = freshKeys(env);
  return runTransaction<null, never>(store, async (transaction) => {
    const known = await whereabouts.get(transaction, null);
    if (isKnown(known, arrival)) return ok(null);
    const nowMs = env.clock.now();
    whereabouts.put(transaction, null, afterArrival(known, arrival, { fresh, nowMs }));
    return ok(null);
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
    if ((await readVerdict(transaction)) !== null) return ok(true);
    // The write makes this conflict with `connect`.
    whereabouts.put(transaction, null, { ...known, search: null });
    await mark(env, transaction, { kind: "found", sinceMs: env.clock.now(), original });
    return ok(true);
  });
}

export interface Connected {
  /** `found` stands for every verdict but `disconnected`, and `new-database` for claims without one. */
  readonly ended: "found" | "disconnected" | "new-database" | "none";
  /** The URL at which the original once answered. */
  readonly original?: string;
}

/**
 * Ends the verdict, and the search, which would otherwise undo the administrator's decision. A known copy
 * may share its blobs with a stopped original, so that keeps its claim until a take-over.
 */
export function connect(env: Env, store: Store): Promise<Result<Connected, CommitFailure>> {
  return runTransaction<Connected, never>(store, async (transaction) => {
    const known = await whereabouts.get(transaction, null);
    const copy = await readVerdict(transaction);
    // A snapshot still has keys of its original, and would stop the original by proving them.
    // Its earlier places are forgotten too, so that a later clone in one of them is a move.
    const renewed = copy && { ...freshKeys(env), places: known?.places.slice(0, 1) ?? [] };
    if (known !== null) whereabouts.put(transaction, null, { ...known, ...renewed, search: null });
    const ownership = await findBlobOwnership(transaction);
    if (ownership?.left !== undefined) {
      const isKept = copy !== null && isCertain(copy);
      const left = isKept ? undefined : ({ ...ownership.left, isReleased: true } as const);
      blobOwnership.put(transaction, null, { ...ownership, left });
    }
    if (copy === null) return ok({ ended: ownership?.left ? "new-database" : "none" });
    copyRecord.delete(transaction, null);
    const { kind, original } = copy;
    const ended = kind === "disconnected" ? kind : "found";
    return ok({ ended, ...(original !== undefined && { original }) });
  });
}

function freshKeys({ random }: Env): Keys {
  return { storeKey: random.uuid(), placeKey: random.uuid() };
}
