// Begins a rotation. One transaction makes the new key active and retires the others, and
// rotation.job.ts finishes from what that transaction has stored.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  generateKey,
  keyRings,
  type OpenKey,
  putRing,
  type RingKind,
  readMasterId,
  readRing,
  requireMaster,
  ringKinds,
  unwrapRing,
  wrapRing,
} from "../../access/index.ts";
import {
  type CommitFailure,
  createOutbox,
  type KeyKind,
  type MasterKey,
  type MasterKeys,
  readConfiguration,
  runTransaction,
} from "../../base/index.ts";
import { type CounterRecord, listCounters } from "../../content/index.ts";
import { mayHaveAddresses } from "../../delivery/index.ts";

export interface KeyDeps {
  readonly store: Store;
  readonly masters: MasterKeys;
}

export interface Rotation {
  /** A new master key replaces both other keys too, because earlier dumps hold them. */
  readonly target: RingKind | MasterKey;
  /** `discard` deletes the old keys without reading them, and so gives up the sealed secrets. */
  readonly oldKeys: "retire" | "revoke" | "discard";
  readonly actor: string;
  /** The rotation does nothing unless this holds in its transaction. */
  readonly isWanted?: (reader: Reader) => Promise<boolean>;
}

export interface Refusal {
  readonly code: "blocked" | "too-many";
  readonly message: string;
}

const minuteMs = 60_000;
/** Longer than a sign-in's cookie lives, and than the store keeps old versions of a record. */
const sealingOverlapMs = 15 * minuteMs;
/** The life of the tokens that scanners and preheat providers get, which they cannot renew. */
const tokenOverlapMsMin = 30 * minuteMs;
/** A revocation has a higher limit, so that ordinary rotations cannot prevent it. */
const keysMax = { retire: 16, revoke: 64, discard: 1 } as const;

export function lacksKey(record: CounterRecord, master: MasterKey): boolean {
  return !record.masterKeys?.includes(master.id);
}

/** Returns null if every process has the master key. A `rollCall` removes those that have crashed. */
export async function describeBlockers(reader: Reader, master: MasterKey): Promise<string | null> {
  const blockers = (await listCounters(reader)).filter((record) => lacksKey(record, master));
  if (blockers.length === 0) return null;
  const names = blockers.map((each) => each.instance).join(", ");
  return `registries to get the master key ${master.id}: ${names}`;
}

export function rotate(
  env: Env,
  { store, masters }: KeyDeps,
  { target, oldKeys, actor, isWanted }: Rotation,
): Promise<Result<null, Refusal | CommitFailure>> {
  const isMaster = typeof target !== "string";
  const kinds: readonly RingKind[] = isMaster ? ringKinds : [target];
  const fresh = kinds.map((kind) => ({ kind, key: generateKey(env, kind) }));
  return runTransaction<null, Refusal>(store, async (transaction) => {
    if (isWanted !== undefined && !(await isWanted(transaction))) return ok(null);
    const blockers = isMaster ? await describeBlockers(transaction, target) : null;
    if (blockers !== null)
      return err({ code: "blocked", message: `it has to wait for ${blockers}` });
    const master = isMaster
      ? target
      : await requireMaster(masters, await readMasterId(transaction));
    const nowMs = env.clock.now();
    const rings = new Map<RingKind, OpenKey[]>();
    for (const { kind, key } of fresh) {
      const kept = await retireKeys(transaction, masters, { kind, oldKeys, nowMs });
      // An earlier attempt has committed.
      if (kept.some(({ id }) => id === key.id)) return ok(null);
      if (kept.length >= keysMax[oldKeys]) {
        const message = `${kept.length} ${kind} keys are still in use; wait for the earlier rotations`;
        return err({ code: "too-many", message });
      }
      // Records are resealed only while a key retires, and webhook URLs may be the only secrets.
      if (
        isMaster &&
        kind === "sealing" &&
        kept.length === 0 &&
        (await mayHaveAddresses(transaction))
      ) {
        const retirement = { sinceMs: nowMs, forMs: sealingOverlapMs, isRevoked: false };
        kept.push({ ...generateKey(env, kind), retirement });
      }
      rings.set(kind, [key, ...kept]);
    }
    await transaction.lock(ringKinds.map(keyRings.key));
    for (const [kind, keys] of rings) {
      putRing(transaction, kind, wrapRing(env, master, keys));
    }
    const details = `rotate, and ${oldKeys} the old key`;
    auditKey(transaction, isMaster ? "master" : target, { details, actor, nowMs });
    return ok(null);
  });
}

/** Returns the keys that stay in the ring. A revoked sealing key stays until its secrets are resealed. */
async function retireKeys(
  reader: Reader,
  masters: MasterKeys,
  {
    kind,
    oldKeys,
    nowMs,
  }: Pick<Rotation, "oldKeys"> & { readonly kind: RingKind; readonly nowMs: number },
): Promise<OpenKey[]> {
  const isRevoked = oldKeys === "revoke";
  if (oldKeys === "discard" || (isRevoked && kind === "token")) return [];
  const keys = await unwrapRing(masters, await readRing(reader, kind));
  const retirement = {
    sinceMs: nowMs,
    forMs: isRevoked ? 0 : await overlapMsOf(reader, kind),
    isRevoked,
  };
  return keys.map((key) => (key.retirement && !isRevoked ? key : { ...key, retirement }));
}

async function overlapMsOf(reader: Reader, kind: RingKind): Promise<number> {
  if (kind === "sealing") return sealingOverlapMs;
  const lifeMs = (await readConfiguration(reader)).token_expiration * minuteMs;
  // Another registry may sign with the old key for a moment, and its clock may be ahead.
  return Math.max(lifeMs, tokenOverlapMsMin) + minuteMs;
}

/** Returns the rotation to the first master key. It does nothing if the store has one. */
export function firstProtection(target: MasterKey): Rotation {
  const isWanted = async (reader: Reader) => (await readMasterId(reader)) === null;
  return { target, oldKeys: "retire", actor: "system", isWanted };
}

export function auditKey(
  transaction: Transaction,
  name: KeyKind,
  {
    details,
    actor,
    nowMs,
  }: { readonly details: string; readonly actor: string; readonly nowMs: number },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({
    type: "managed",
    resource: "key",
    operation: "update",
    name,
    details,
    project: null,
  });
}
