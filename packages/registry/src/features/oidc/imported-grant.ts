// Makes a grant from the tokens that another registry received as the same OIDC client. Load this
// file with `await import`.

import { type Env, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { decodeJwt } from "jose";
import type { CommitFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { ApiOidcTokens } from "../../schema/index.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { type Claims, usedClaims } from "./claims.core.ts";
import { type Grant, type GrantId, grantPurpose } from "./grants.store.ts";
import type { Secrets } from "./provider.ts";
import { sealJson } from "./sealed-json.ts";

export async function sealImportedGrant(
  deps: { readonly env: Env; readonly store: Store },
  { issuer, subject }: GrantId,
  tokens: ApiOidcTokens,
): Promise<Result<Grant, CommitFailure>> {
  const { id_token: idToken = "" } = tokens;
  const claims = claimsOf(idToken);
  const isOwn = claims["sub"] === subject;
  const secrets: Secrets = {
    accessToken: tokens.access_token ?? "",
    refreshToken: tokens.refresh_token || null,
    idToken: isOwn ? idToken : null,
    expiresMs: Date.parse(tokens.expiry ?? "") || null,
    idClaims: isOwn ? usedClaims(claims, await withSnapshot(deps.store, readConfiguration)) : {},
  };
  const sealed = await sealJson(deps, grantPurpose({ issuer, subject }), secrets);
  if (!sealed.ok) return sealed;
  const issuedMs = deps.env.clock.now();
  return ok({ issuer, subject, sealed: sealed.value, issuedMs, lease: null, imported: true });
}

/** The signature is not checked: the token comes from an administrator, and has usually expired. */
function claimsOf(idToken: string): Claims {
  try {
    return decodeJwt(idToken);
  } catch {
    return {};
  }
}
