// Encrypts the passwords of remote registries, which must be recoverable and so cannot be hashed.
// The ciphertext (AES-256-GCM) is bound to the registry's URL, so neither a bug nor a changed
// record can send the password elsewhere. The key is generated once and stored in the metadata
// store, like the token signing key, so that all processes share it and a backup is complete. This
// protects passwords if single records are shown or copied, but not from a reader of the whole
// store.
//
//   $aes-256-gcm$<nonce, base64url>$<ciphertext and tag, base64url>

import { createCipheriv, createDecipheriv } from "node:crypto";
import type { Env, Result } from "@sampan/env";
import { ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";

const algorithm = "aes-256-gcm";
const keyBytes = 32;
const nonceBytes = 12;
const tagBytes = 16;

const keySetting = "secret-key";
interface KeySetting {
  /** base64url */
  readonly key: string;
}

/** `address` is the URL of the registry that the secret belongs to. */
export async function sealSecret(
  env: Env,
  store: Store,
  { secret, address }: { readonly secret: string; readonly address: string },
): Promise<Result<string, CommitFailure>> {
  const key = await loadKey(env, store);
  if (!key.ok) return key;
  const nonce = env.random.bytes(nonceBytes);
  const cipher = createCipheriv(algorithm, key.value, nonce).setAAD(Buffer.from(address));
  const sealed = Buffer.concat([
    cipher.update(secret, "utf8"),
    cipher.final(),
    cipher.getAuthTag(),
  ]);
  const parts = [algorithm, Buffer.from(nonce).toString("base64url"), sealed.toString("base64url")];
  return ok(`$${parts.join("$")}`);
}

function loadKey(env: Env, store: Store): Promise<Result<Buffer, CommitFailure>> {
  // Generated before the transaction, which may be retried. The first key to commit wins.
  const fresh = { key: Buffer.from(env.random.bytes(keyBytes)).toString("base64url") };
  return runTransaction<Buffer, never>(store, async (transaction) => {
    const found = await findSetting<KeySetting>(transaction, keySetting);
    if (found === null) putSetting(transaction, keySetting, fresh);
    return ok(Buffer.from((found ?? fresh).key, "base64url"));
  });
}

/** Returns null if the secret was sealed for another address or with another key, or is damaged. */
export async function openSecret(
  reader: Reader,
  { sealed, address }: { readonly sealed: string; readonly address: string },
): Promise<string | null> {
  const setting = await findSetting<KeySetting>(reader, keySetting);
  const [, , nonce = "", box = ""] = sealed.split("$");
  if (setting === null) return null;
  const bytes = Buffer.from(box, "base64url");
  const key = Buffer.from(setting.key, "base64url");
  try {
    const options = { authTagLength: tagBytes };
    const decipher = createDecipheriv(algorithm, key, Buffer.from(nonce, "base64url"), options);
    decipher.setAAD(Buffer.from(address)).setAuthTag(bytes.subarray(-tagBytes));
    const secret = decipher.update(bytes.subarray(0, -tagBytes));
    return Buffer.concat([secret, decipher.final()]).toString("utf8");
  } catch {
    return null;
  }
}
