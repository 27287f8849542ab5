// Makes keys, and converts them between their usable and their stored form.

import { generateKeyPairSync } from "node:crypto";
import { type Env, IoError, isDueAt, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  decrypt,
  encrypt,
  fingerprintOf,
  keyBytes,
  type MasterKey,
  type MasterKeys,
  masterKeysOf,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { putOriginal, type Ring, type RingKind, readRing, type StoredKey } from "./rings.store.ts";

export interface OpenKey extends Omit<StoredKey, "material"> {
  readonly bytes: Buffer;
}

export function generateKey(env: Env, kind: RingKind): OpenKey {
  const bytes = kind === "sealing" ? Buffer.from(env.random.bytes(keyBytes)) : generateSigningKey();
  return { id: fingerprintOf(bytes), bytes, createdMs: env.clock.now() };
}

function generateSigningKey(): Buffer {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return Buffer.from(JSON.stringify(privateKey.export({ format: "jwk" })));
}

export function hasEnded({ retirement }: Pick<StoredKey, "retirement">, nowMs: number): boolean {
  if (retirement === undefined) return false;
  return isDueAt(retirement.sinceMs + retirement.forMs, retirement.forMs, nowMs);
}

/** Throws if this process lacks the key. */
export async function requireMaster(
  masters: MasterKeys,
  id: string | null,
): Promise<MasterKey | null> {
  if (id === null) return null;
  const master = await masters.find(id);
  if (master !== null) return master;
  throw new IoError("unavailable", `the master key ${id} is missing; add it to --master-key-file`);
}

export async function unwrapRing(masters: MasterKeys, ring: Ring): Promise<OpenKey[]> {
  const master = await requireMaster(masters, ring.masterId);
  return ring.keys.map(({ material, ...key }) => {
    const stored = Buffer.from(material, "base64url");
    const bytes = master === null ? stored : decrypt(master.bytes, key.id, stored);
    if (bytes === null) throw new IoError("corrupt", `the stored key ${key.id} is damaged`);
    return { ...key, bytes };
  });
}

export function wrapRing(env: Env, master: MasterKey | null, keys: readonly OpenKey[]): Ring {
  const wrap = ({ bytes, ...key }: OpenKey): StoredKey => {
    const stored = master === null ? bytes : encrypt(env, master.bytes, key.id, bytes);
    return { ...key, material: stored.toString("base64url") };
  };
  return { masterId: master?.id ?? null, keys: keys.map(wrap) };
}

/** Returns the active key first. */
export async function readKeys(store: Store, kind: RingKind): Promise<OpenKey[]> {
  const ring = await withSnapshot(store, (reader) => readRing(reader, kind));
  return unwrapRing(masterKeysOf(store), ring);
}

/** Returns the active key. If there is none, it makes one, and the first to commit wins. */
export async function ensureKey(
  env: Env,
  store: Store,
  kind: RingKind,
): Promise<Result<OpenKey, CommitFailure>> {
  return runTransaction<OpenKey, never>(store, async (transaction) => {
    const [active] = await unwrapRing(masterKeysOf(store), await readRing(transaction, kind));
    if (active !== undefined) return ok(active);
    const { id, bytes } = generateKey(env, kind);
    putOriginal(transaction, kind, id, bytes);
    return ok({ id, bytes, isOriginal: true });
  });
}
