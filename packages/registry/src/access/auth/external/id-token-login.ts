// Login with the OIDC provider's ID token as a bearer token. It never creates an account, and never
// counts as a confirmation by the provider, because it may have been issued before a removal.

import type { Env } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { secretFingerprint } from "../../../base/index.ts";
import { accountIdentity, type Identity } from "../identity.ts";
import { tokenService } from "../tokens/tokens.ts";
import { type ExternalLogins, sourceOf } from "./external-logins.ts";

/** Returns null unless the token is a valid ID token of an enabled user. */
export type IdTokenLogin = (
  token: string,
) => Promise<{ readonly identity: Identity; readonly forMs: number } | null>;

/** A token is verified again after this long, because the provider may have withdrawn its key. */
const cachedMsMax = 60_000;

export function createIdTokenLogin(env: Env, external: ExternalLogins): IdTokenLogin {
  return async (token) => {
    const current = await external.active();
    if (current?.provider.checkBearer === undefined || isRegistryToken(token)) return null;
    const verdict = await current.provider.checkBearer(current.configuration, token);
    if (verdict.status === "unavailable") {
      env.log.debug("cannot check an ID token", { reason: verdict.reason });
    }
    if (verdict.status !== "valid") return null;
    const user = await external.find(sourceOf(current), verdict.subject);
    if (user === null || user.disabled) return null;
    const { issuedMs, expiresMs } = verdict;
    if (issuedMs <= (user.external.idTokensEndedMs ?? -1)) return null;
    const { disabledMs = -1 } = user.external;
    // A time in the future comes from a wrong clock, and must not keep new tokens out.
    if (issuedMs <= disabledMs && disabledMs <= env.clock.now()) return null;
    const stamp = secretFingerprint(user.passwordHash);
    const identity = accountIdentity(user, { type: "id-token", userId: user.id, stamp, expiresMs });
    return { identity, forMs: Math.min(expiresMs - env.clock.now(), cachedMsMax) };
  };
}

/** A local user whose registry token has expired must not wait for the provider. */
function isRegistryToken(token: string): boolean {
  const claims = tryParseJsonObject(Buffer.from(token.split(".")[1] ?? "", "base64url").toString());
  return claims !== null && [claims["aud"]].flat().includes(tokenService) && "access" in claims;
}
