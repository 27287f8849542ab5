// Converts between a remote registry's record and its connection settings, by encrypting and
// decrypting the password and the client key.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { openSecret, sealSecret } from "../../access/index.ts";
import type { CommitFailure } from "../../base/index.ts";
import type { RemoteTarget } from "./client.ts";
import type { RemoteRegistry, RemoteRegistryFields } from "./remote-registries.store.ts";

/** Differs from the password's address, so that the key can never be sent as a password. */
const keyAddress = (url: string) => `${url} client key`;

export async function sealTarget(
  env: Env,
  store: Store,
  { credentials, clientCertificate, ...where }: RemoteTarget,
): Promise<Result<Omit<RemoteRegistryFields, "name" | "description">, CommitFailure>> {
  let login: RemoteRegistryFields["login"] = null;
  if (credentials !== null) {
    const sealed = await sealSecret(env, store, {
      secret: credentials.password,
      address: where.url,
    });
    if (!sealed.ok) return sealed;
    login = { user: credentials.username, secret: sealed.value };
  }
  if (clientCertificate === undefined) return ok({ ...where, login, clientCertificate: null });
  const { cert, key } = clientCertificate;
  const sealed = await sealSecret(env, store, { secret: key, address: keyAddress(where.url) });
  if (!sealed.ok) return sealed;
  return ok({ ...where, login, clientCertificate: { cert, sealedKey: sealed.value } });
}

/** Each is null if it is not set or cannot be decrypted. */
export async function secretsOf(
  store: Store,
  { url, login, clientCertificate = null }: RemoteRegistry,
): Promise<{ readonly password: string | null; readonly clientKey: string | null }> {
  return {
    password: login && (await openSecret(store, { sealed: login.secret, address: url })),
    clientKey:
      clientCertificate &&
      (await openSecret(store, { sealed: clientCertificate.sealedKey, address: keyAddress(url) })),
  };
}

/** Returns null if a secret cannot be decrypted. */
export async function targetOf(
  store: Store,
  registry: RemoteRegistry,
): Promise<RemoteTarget | null> {
  const { type, url, insecure, caCertificate, login, clientCertificate } = registry;
  const { password, clientKey } = await secretsOf(store, registry);
  if (login !== null && password === null) return null;
  const credentials = login && { username: login.user, password: password ?? "" };
  const target = { type, url, insecure, caCertificate, credentials };
  if (!clientCertificate) return target;
  if (clientKey === null) return null;
  return { ...target, clientCertificate: { cert: clientCertificate.cert, key: clientKey } };
}
