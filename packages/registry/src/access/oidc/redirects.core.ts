// Decides where the browser goes during a sign-in.

const home = "/projects";
const placeholder = "http://portal.invalid";
/** The path is stored in a cookie, and browsers drop cookies above 4 KiB. */
const pathCharsMax = 1024;

/** Returns the normalized path if `target` is on this portal, and otherwise null. */
export function portalPath(target: string): string | null {
  if (target === "") return home;
  const url = target.startsWith("/") ? URL.parse(target, placeholder) : null;
  // "/.//host" is normalized to "//host", which a browser reads as another host.
  if (url === null || url.origin !== placeholder || url.pathname.startsWith("//")) return null;
  const path = url.pathname + url.search + url.hash;
  return path.length > pathCharsMax || /^\/(?:c|api|service|v2)\//.test(path) ? home : path;
}

export interface RequestSettings {
  readonly oidc_endpoint: string;
  readonly oidc_scope: string;
  readonly oidc_extra_redirect_parms: string;
}

/** The registry sets these itself, and the flow breaks or is unsafe with other values. */
const reserved =
  /^(?:client_id|redirect_uri|response_(?:type|mode)|state|nonce|code_challenge.*|request(?:_uri)?)$/;

/** Returns the parameters of an authorization request that come from the configuration. */
export function configuredParameters(settings: RequestSettings): Record<string, string> {
  const scopes = new Set(["openid", ...settings.oidc_scope.split(/[\s,]+/).filter(Boolean)]);
  // Google has its own parameter for a refresh token, in place of the standard scope.
  const isGoogle = URL.parse(settings.oidc_endpoint)?.host === "accounts.google.com";
  if (isGoogle) scopes.delete("offline_access");
  const extra: Record<string, unknown> = JSON.parse(settings.oidc_extra_redirect_parms || "{}");
  const allowed = Object.entries(extra).filter(([name]) => !reserved.test(name));
  return {
    ...(isGoogle ? { access_type: "offline", prompt: "consent" } : {}),
    ...Object.fromEntries(allowed.map(([name, value]) => [name, String(value)])),
    scope: [...scopes].join(" "),
  };
}
