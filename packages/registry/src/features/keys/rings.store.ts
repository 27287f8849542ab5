// The stored keys. Each kind has a ring: its active key, followed by those that it has replaced.
//
//   featurePrefix("keys", 1) ‖ kind:text   `Ring` as JSON
//   featurePrefix("keys", 2) ‖ kind:text   `Request` as JSON
//
// Until its first rotation, a kind has one key, in the setting where 0.4.0 reads it.

import type { Entry, Key, Reader, Transaction } from "@sampan/kv/txn";
import { fingerprintOf } from "../../meta/box.ts";
import { textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, settingKey } from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { decodeSetting, putSetting } from "../../meta/settings.ts";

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

/** A rotation that waits for registries of an older release to stop. */
export interface Request {
  readonly actor: string;
  readonly sinceMs: number;
}

interface Original {
  readonly key?: string;
  readonly kid?: string;
  readonly privateKey?: object;
}

const version = 1;
const originalSettings = { sealing: "secret-key", token: "token-key" } as const;

export const ringKey = (kind: RingKind): Key => bytes(featurePrefix("keys", 1) + textSegment(kind));
const requestKey = (kind: RingKind): Key => bytes(featurePrefix("keys", 2) + textSegment(kind));

/** The ring is empty until a key is first needed. */
export async function readRing(reader: Reader, kind: RingKind): Promise<Ring> {
  const [ring, setting = null] = await reader.getMany([
    ringKey(kind),
    settingKey(originalSettings[kind]),
  ]);
  if (ring != null) return decodeJson<Ring>(ring, version);
  const { key, kid, privateKey }: Original = decodeSetting<Original>(setting) ?? {};
  const material = privateKey ? Buffer.from(JSON.stringify(privateKey)).toString("base64url") : key;
  if (material === undefined) return { masterId: null, keys: [] };
  const id = kid ?? fingerprintOf(Buffer.from(material, "base64url"));
  return { masterId: null, keys: [{ id, material, isOriginal: true }] };
}

const ringKeys = ringKinds.map(ringKey);

/** For a reader of a backup's records. Returns null unless the record is a ring under a master key. */
export function masterIdIn({ key, value }: Entry): string | null {
  if (!ringKeys.some((each) => Buffer.compare(each, key) === 0)) return null;
  return readable(value, (ring) => decodeJson<Ring>(ring, version))?.masterId ?? null;
}

export function putOriginal(
  transaction: Transaction,
  kind: RingKind,
  id: string,
  key: Buffer,
): void {
  if (kind === "sealing") {
    putSetting(transaction, originalSettings.sealing, { key: key.toString("base64url") });
    return;
  }
  const privateKey: Record<string, string> = JSON.parse(key.toString());
  const { d: _, ...publicKey } = privateKey;
  putSetting(transaction, originalSettings.token, { kid: id, privateKey, publicKey });
}

export function putRing(transaction: Transaction, kind: RingKind, ring: Ring): void {
  transaction.put(ringKey(kind), encodeJson(version, ring));
  // Without the setting, an older release that was only paused would make a key of its own.
  putSetting(transaction, originalSettings[kind], {});
}

export async function readRequest(reader: Reader, kind: RingKind): Promise<Request | null> {
  return readable(await reader.get(requestKey(kind)), (value) =>
    decodeJson<Request>(value, version),
  );
}

export function setRequest(
  transaction: Transaction,
  kind: RingKind,
  request: Request | null,
): void {
  if (request === null) transaction.delete(requestKey(kind));
  else transaction.put(requestKey(kind), encodeJson(version, request));
}
