// Seals and opens the secret settings. Each is bound to the URL that it was set for.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  type Configuration,
  type InvalidChange,
  readSealedSecrets,
  type SealedSecrets,
  type SecretName,
  type Secrets,
  secretNames,
  secretUrlItems,
  withSnapshot,
} from "../../base/index.ts";
import { openSecret, sealSecret } from "./sealed-secrets.ts";

/** Returns "" if the secret is not set, or was set for another URL than the one in `configuration`. */
export function readConfigurationSecret(
  store: Store,
  configuration: Configuration,
  name: SecretName,
): Promise<string> {
  return withSnapshot(store, async (snapshot) => {
    const stored = (await readSealedSecrets(snapshot))[name];
    if (stored === undefined) return "";
    const address = configuration[secretUrlItems[name]];
    return (await openSecret(store, { sealed: stored.sealed, address })) ?? "";
  });
}

/** Seals the secrets for the URLs in `configuration`, and omits those that are already stored. */
export async function sealChangedSecrets(
  env: Env,
  store: Store,
  { configuration, secrets }: { readonly configuration: Configuration; readonly secrets: Secrets },
): Promise<Result<SealedSecrets, InvalidChange | CommitFailure>> {
  const changed: SealedSecrets = {};
  for (const name of secretNames) {
    const secret = secrets[name];
    if (secret === undefined) continue;
    const url = configuration[secretUrlItems[name]];
    if (url === "") {
      const message = `${name} belongs to one server; set ${secretUrlItems[name]} first`;
      return err({ code: "invalid", message });
    }
    if (secret === (await readConfigurationSecret(store, configuration, name))) continue;
    const sealed = await sealSecret(env, store, { secret, address: url });
    if (!sealed.ok) return sealed;
    changed[name] = { url, sealed: sealed.value };
  }
  return ok(changed);
}
