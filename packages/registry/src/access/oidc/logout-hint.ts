// The ID token that a browser session stores, to name its own session at the provider when it logs out.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Configuration } from "../../base/index.ts";
import { grantIdOf, readOwnSecrets } from "./grant-secrets.ts";
import { openJson, sealJson } from "./sealed-json.ts";

/** An ID token with many groups is too long for a URL. Without it, the provider asks for confirmation. */
const logoutHintCharsMax = 3_500;

/** Returns the encrypted ID token of the sign-in with this nonce, or null. */
export async function sealLogoutHint(
  deps: { readonly env: Env; readonly store: Store },
  configuration: Configuration,
  { subject, nonce }: { readonly subject: string; readonly nonce: string },
): Promise<string | null> {
  const secrets = await readOwnSecrets(deps.store, grantIdOf(configuration, subject));
  // Another browser may have signed in since.
  const token = secrets?.nonce === nonce ? secrets.idToken : null;
  if (token === null || token.length > logoutHintCharsMax) return null;
  const sealed = await sealJson(deps, purposeOf(configuration, subject), { token });
  return sealed.ok ? sealed.value : null;
}

/** Returns the ID token, or null if the logout must go without a hint. */
export async function openLogoutHint(
  store: Store,
  configuration: Configuration,
  { subject, sealed }: { readonly subject: string; readonly sealed: string | undefined },
): Promise<string | null> {
  if (sealed === undefined) return null;
  const purpose = purposeOf(configuration, subject);
  return (await openJson<{ readonly token: string }>(store, purpose, sealed))?.token ?? null;
}

/** A hint no longer opens after a change of the issuer or the client, which would reject it. */
function purposeOf(configuration: Configuration, subject: string): string {
  const { issuer } = grantIdOf(configuration, subject);
  return `logout ${JSON.stringify([issuer, configuration.oidc_client_id, subject])}`;
}
