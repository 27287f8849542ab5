// The stored keys. Each kind has a ring: its active key, followed by those that it has replaced.
// Until its first rotation, a kind has one key, which is in a setting.

import type { Entry, Reader, Transaction } from "@sampan/kv/txn";
import {
  fingerprintOf,
  ignoreUnreadable,
  json,
  type KeyFormat,
  readable,
  setting,
  table,
  text,
} from "../../base/index.ts";

export const ringKinds = ["sealing", "token"] as const;
export type RingKind = (typeof ringKinds)[number];

export interface Ring {
  /** The master key that encrypts the material of all keys, if any. */
  readonly masterId: string | null;
  readonly keys: readonly StoredKey[];
}

export interface StoredKey {
  readonly id: string;
  /** An AES key, or a private JWK as JSON, in base64url. */
  readonly material: string;
  /** The key is from before the first rotation. */
  readonly isOriginal?: true;
  readonly createdMs?: number;
  /** Absent in the active key. */
  readonly retirement?: Retirement;
}

export interface Retirement {
  readonly sinceMs: number;
  readonly forMs: number;
  readonly isRevoked: boolean;
}

interface Original {
  readonly key?: string;
  readonly kid?: string;
  readonly privateKey?: object;
  readonly publicKey?: object;
}

const byKind = text as KeyFormat<RingKind>;
// A revocation replaces the token key without reading it. A new sealing key would give up all secrets.
const revoke = "run: sampan keys rotate token --revoke";
const restore = "restore a backup from before the damage";

export const keyRings = table({
  prefix: ["keys", 1],
  key: byKind,
  value: json<Ring>(),
  name: (kind) => `the ${kind} keys`,
  repair: { advice: `for the sealing keys, ${restore}; for the token keys, ${revoke}` },
});

export const originalSealingKey = setting<Original>("secret-key", {
  name: originalName("sealing"),
  repair: { advice: restore },
});

export const originalTokenKey = setting<Original>("token-key", {
  name: originalName("token"),
  repair: { advice: revoke },
});

const originals = { sealing: originalSealingKey, token: originalTokenKey };

/** The setting is not read once the kind has a ring. */
function originalName(kind: RingKind) {
  return async (_: null, reader: Reader) =>
    (await keyRings.has(reader, kind)) ? null : `the ${kind} key`;
}

/** The ring is empty until a key is first needed. */
export async function readRing(reader: Reader, kind: RingKind): Promise<Ring> {
  const [ring, original] = await reader.getMany([keyRings.key(kind), originals[kind].key(null)]);
  if (ring != null) return keyRings.decode(ring);
  const { key, kid, privateKey }: Original =
    original == null ? {} : originals[kind].decode(original);
  const material = privateKey ? Buffer.from(JSON.stringify(privateKey)).toString("base64url") : key;
  if (material === undefined) return { masterId: null, keys: [] };
  const id = kid ?? fingerprintOf(Buffer.from(material, "base64url"));
  return { masterId: null, keys: [{ id, material, isOriginal: true }] };
}

const ringKeys = ringKinds.map(keyRings.key);

/** For a reader of a backup's records. Returns null unless the record is a ring under a master key. */
export function masterIdIn({ key, value }: Entry): string | null {
  if (!ringKeys.some((each) => Buffer.compare(each, key) === 0)) return null;
  return readable(value, keyRings.decode)?.masterId ?? null;
}

export function putOriginal(
  transaction: Transaction,
  kind: RingKind,
  id: string,
  key: Buffer,
): void {
  if (kind === "sealing") {
    originalSealingKey.put(transaction, null, { key: key.toString("base64url") });
    return;
  }
  const privateKey: Record<string, string> = JSON.parse(key.toString());
  const { d: _, ...publicKey } = privateKey;
  originalTokenKey.put(transaction, null, { kid: id, privateKey, publicKey });
}

export function putRing(transaction: Transaction, kind: RingKind, ring: Ring): void {
  keyRings.put(transaction, kind, ring);
  // The replaced key must not stay in its setting.
  originals[kind].put(transaction, null, {});
}

/** Both rings have the same master key, so one of them may be damaged. */
export async function readMasterId(reader: Reader): Promise<string | null> {
  const rings = await Promise.all(
    ringKinds.map((kind) => readRing(reader, kind).catch(ignoreUnreadable)),
  );
  return rings.find((ring) => ring !== null)?.masterId ?? null;
}
