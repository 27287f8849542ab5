// Replaces an imported hash at a login, which is the only time that the registry has the secret.

import { type Env, errorMessage, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { isStoreFailure, runTransaction, withFingerprintOf } from "../../../base/index.ts";
import { replaceSecretHash } from "../../robots/robots.store.ts";
import { findUserById, putUser } from "../../users/users.store.ts";
import type { Identity } from "../identity.ts";
import { hashMadeSecret, isMadeByHarbor } from "../robots/robot-secrets.ts";
import { parseImportedHash } from "./imported-hashes.ts";
import type { Passwords } from "./passwords.ts";

export interface AcceptedSecret {
  readonly identity: Identity;
  readonly secret: string;
  /** The stored hash that the secret matched. */
  readonly hash: string;
}

/**
 * Does nothing if the secret has changed since the check. A full queue or disk leaves the hash for a
 * later login, and does not fail this one.
 */
export async function rehashIfImported(
  env: Env,
  { store, passwords }: { readonly store: Store; readonly passwords: Passwords },
  { identity, secret, hash: from }: AcceptedSecret,
): Promise<void> {
  if (parseImportedHash(from) === null || !("id" in identity)) return;
  const isRobot = identity.type === "robot";
  const made =
    isRobot && isMadeByHarbor(secret)
      ? ok(hashMadeSecret(env, secret))
      : await passwords.hash(secret);
  if (!made.ok) return;
  const to = withFingerprintOf(from, made.value);
  try {
    await runTransaction<null, never>(store, async (transaction) => {
      if (isRobot) await replaceSecretHash(transaction, identity.id, { from, to });
      else {
        const user = await findUserById(transaction, identity.id);
        if (user?.passwordHash === from) putUser(transaction, { ...user, passwordHash: to });
      }
      return ok(null);
    });
  } catch (error) {
    if (!isStoreFailure(error)) throw error;
    const fields = { user: identity.name, error: errorMessage(error) };
    env.log.warn("cannot replace an imported password hash", fields);
  }
}
