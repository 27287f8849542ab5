// Builds `WWW-Authenticate` challenges. Bearer names the token service and the scope to request
// (distribution's token authentication); Basic requests a password.

import { tokenService } from "./tokens/tokens.ts";

export type BearerError = "invalid_token" | "insufficient_scope";

/**
 * A scope looks like `repository:name:pull,push`. `error` is set if a token was sent and rejected.
 */
export function bearerChallenge(
  origin: string,
  scopes: readonly string[],
  error: BearerError | null,
): string {
  const parameters = [
    ["realm", `${origin}/service/token`],
    ["service", tokenService],
    ...(scopes.length === 0 ? [] : [["scope", scopes.join(" ")]]),
    ...(error === null ? [] : [["error", error]]),
  ];
  return `Bearer ${parameters.map(([name, value]) => `${name}=${quoted(value ?? "")}`).join(",")}`;
}

/**
 * Harbor's clients depend on the scheme: for the catalog it must be Basic (goharbor/harbor#12192).
 * Browsers display the realm, so it names the product.
 */
export const basicChallenge = 'Basic realm="sampan"';

/**
 * For pages with their own login form. Browsers do not know this scheme, so they show no dialog.
 */
export const formChallenge = 'Form realm="sampan"';

// The origin may come from a header of the request (RFC 9110, section 5.6.4).
function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&").replace(/[^\x20-\x7e]/g, "")}"`;
}
