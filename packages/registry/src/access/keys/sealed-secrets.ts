// Encrypts the secrets that must be recoverable and so cannot be hashed. A secret is bound to an address,
// such as the URL of its registry, so neither a bug nor a changed record can send it elsewhere.
//
//   $aes-256-gcm$<nonce>$<ciphertext and tag>   a box under the original key, as 0.4.0 reads it
//   $sealed$<key ID>$<envelope>                 after the first rotation
//
// An envelope is a box that holds an inner key and the secret's box under that key. A rotation replaces
// only the envelope, so it needs no address. resealing.ts says where a sealed secret may be stored.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, decrypt, encrypt, keyBytes, nonceBytes } from "../../base/index.ts";
import { ensureKey, type OpenKey, readKeys } from "./open-keys.store.ts";

const originalMark = "$aes-256-gcm$";
const envelopeMark = "$sealed$";
/** Every sealed secret starts with one of these. */
export const sealedMarks: readonly string[] = [originalMark, envelopeMark];

export interface Secret {
  readonly secret: string;
  readonly address: string;
}

export interface SealedSecret {
  readonly sealed: string;
  readonly address: string;
  /** The value is not from the store but from a cookie, which the holder of a revoked key can forge. */
  readonly isFromClient?: boolean;
}

export async function sealSecret(
  env: Env,
  store: Store,
  secret: Secret,
): Promise<Result<string, CommitFailure>> {
  const key = await ensureKey(env, store, "sealing");
  return key.ok ? ok(sealWith(env, key.value, secret)) : key;
}

export function sealWith(env: Env, key: OpenKey, { secret, address }: Secret): string {
  const innerKey = key.isOriginal ? key.bytes : env.random.bytes(keyBytes);
  const box = encrypt(env, innerKey, address, Buffer.from(secret));
  if (!key.isOriginal) return envelop(env, key, Buffer.concat([innerKey, box]));
  const nonce = box.toString("base64url", 0, nonceBytes);
  return `${originalMark}${nonce}$${box.toString("base64url", nonceBytes)}`;
}

/** Returns null if the secret was sealed for another address or with another key, or is damaged. */
export async function openSecret(
  store: Store,
  { sealed, address, isFromClient = false }: SealedSecret,
): Promise<string | null> {
  const keys = await readKeys(store, "sealing");
  const trusted = keys.filter((key) => !(isFromClient && key.retirement?.isRevoked));
  const content = contentOf(trusted, sealed);
  if (content === null) return null;
  return (
    decrypt(content.subarray(0, keyBytes), address, content.subarray(keyBytes))?.toString() ?? null
  );
}

/** Returns the text unchanged unless one of the replaced keys has sealed it. */
export function reseal(
  env: Env,
  active: OpenKey,
  replaced: readonly OpenKey[],
  text: string,
): string {
  const content = contentOf(replaced, text);
  return content === null ? text : envelop(env, active, content);
}

function envelop(env: Env, { id, bytes }: OpenKey, content: Buffer): string {
  return `${envelopeMark}${id}$${encrypt(env, bytes, envelopeMark, content).toString("base64url")}`;
}

/** Returns the inner key followed by the secret's box, or null if none of the keys fits. */
function contentOf(keys: readonly OpenKey[], sealed: string): Buffer | null {
  const [, , head = "", tail = ""] = sealed.split("$");
  const rest = Buffer.from(tail, "base64url");
  const key = keyOfSecret(keys, sealed);
  if (key === undefined) return null;
  return sealed.startsWith(originalMark)
    ? Buffer.concat([key.bytes, Buffer.from(head, "base64url"), rest])
    : decrypt(key.bytes, envelopeMark, rest);
}

/** Returns the key that has sealed the secret, if it is among these. */
export function keyOfSecret<Key extends Pick<OpenKey, "id" | "isOriginal">>(
  keys: readonly Key[],
  sealed: string,
): Key | undefined {
  if (sealed.startsWith(originalMark)) return keys.find((key) => key.isOriginal);
  return keys.find(({ id }) => sealed.startsWith(`${envelopeMark}${id}$`));
}
