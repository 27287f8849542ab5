// Makes a grant from the tokens that another registry received as the same OIDC client. Load this
// file with `await import`.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type ApiOidcTokens,
  type CommitFailure,
  readClaimPaths,
  readConfiguration,
  unverifiedClaims,
  usedClaims,
  withSnapshot,
} from "../../base/index.ts";
import type { Secrets } from "./grant-secrets.core.ts";
import { sealGrant } from "./grant-secrets.ts";
import type { Grant, GrantId } from "./grants.store.ts";

export async function sealImportedGrant(
  deps: { readonly env: Env; readonly store: Store },
  { issuer, subject }: GrantId,
  tokens: ApiOidcTokens,
): Promise<Result<Grant, CommitFailure>> {
  const { id_token: idToken = "" } = tokens;
  // The signature is not checked: the token comes from an administrator, and has usually expired.
  const claims = unverifiedClaims(idToken);
  const isOwn = claims["sub"] === subject;
  const idClaims = await withSnapshot(deps.store, async (reader) =>
    usedClaims(claims, await readConfiguration(reader), await readClaimPaths(reader)),
  );
  const secrets: Secrets = {
    accessToken: tokens.access_token ?? "",
    refreshToken: tokens.refresh_token || null,
    idToken: isOwn ? idToken : null,
    expiresMs: Date.parse(tokens.expiry ?? "") || null,
    idClaims: isOwn ? idClaims : {},
  };
  const sealed = await sealGrant(deps, { issuer, subject }, secrets);
  if (!sealed.ok) return sealed;
  const issuedMs = deps.env.clock.now();
  return ok({ issuer, subject, sealed: sealed.value, issuedMs, lease: null, imported: true });
}
