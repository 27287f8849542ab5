// Preheat instances: the P2P networks to which policies send images.

import type { Result } from "@sampan/env";

export const vendorNames = { dragonfly: "Dragonfly", kraken: "Kraken" } as const;
export type ExternalVendor = keyof typeof vendorNames;

export interface Instance {
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly vendor: ExternalVendor | "sampan";
  readonly endpoint: string;
  /** The endpoint as the client spelled it. The API returns it. */
  readonly sentEndpoint?: string | undefined;
  readonly authMode: string;
  /** The encrypted `AuthHeaders` as JSON, bound to the endpoint; null for the mode `NONE`. */
  readonly sealedHeaders: string | null;
  readonly insecure: boolean;
  readonly enabled: boolean;
  readonly isDefault: boolean;
  /** Where the administrator reached this registry. It is used if no external URL is set. */
  readonly registryUrl: string;
  readonly createdMs: number;
  readonly updatedMs: number;
}

export type AuthHeaders = Readonly<Record<string, string>>;

/** The supernode in the registry's own process. It has no record. */
export const builtIn: Instance = {
  id: 1,
  name: "sampan",
  description: "The built-in P2P network",
  vendor: "sampan",
  endpoint: "sampan://built-in",
  authMode: "NONE",
  sealedHeaders: null,
  insecure: false,
  enabled: true,
  isDefault: false,
  registryUrl: "",
  createdMs: 0,
  updatedMs: 0,
};

export const invalid = (error: string) => ({ ok: false, error }) as const;

/** Harbor's rule for the names of instances and policies. Returns the problem, or null. */
export function nameProblem(name: string): string | null {
  if (/^[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*$/.test(name)) return null;
  return `invalid name ${JSON.stringify(name)}: use letters and digits, separated by ".", "_" or "-"`;
}

export function parseVendor(text: string): Result<ExternalVendor, string> {
  const value = text.trim().toLowerCase();
  if (value === "dragonfly" || value === "kraken") return { ok: true, value };
  return invalid("vendor must be dragonfly or kraken");
}

export function parseEndpoint(text: string): Result<string, string> {
  const url = URL.parse(text.trim());
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    return invalid("endpoint must start with http:// or https:// and name a host");
  }
  if (url.username || url.password || url.search || url.hash) {
    return invalid("endpoint must not contain credentials, a query or a fragment");
  }
  return { ok: true, value: url.origin + url.pathname.replace(/\/+$/, "") };
}

/** A custom header must not change how the request is framed or routed. */
const reservedHeader = /^(?:host|connection|upgrade|expect|te|transfer-encoding|content-.*)$/i;

/** Converts Harbor's `auth_mode` and `auth_info` to the headers of each request. */
export function parseAuth(mode: string, info: AuthHeaders): Result<AuthHeaders, string> {
  const [[key, value] = ["", ""], ...more] = Object.entries(info);
  const header = (name: string, content: string): Result<AuthHeaders, string> =>
    /^[ -~]+$/.test(content)
      ? { ok: true, value: { [name.toLowerCase()]: content } }
      : invalid("auth_info must contain only printable ASCII characters");
  switch (mode) {
    case "NONE":
      return { ok: true, value: {} };
    case "BASIC": {
      // Harbor's portal sends the two fields, and its server reads a single USER: PASSWORD pair.
      const isPair = more.length === 0 && key !== "username" && key !== "password";
      const [user, password] = isPair ? [key, value] : [info["username"], info["password"]];
      if (!user || !password) return invalid("auth_info needs a username and a password");
      const bytes = new TextEncoder().encode(`${user}:${password}`);
      return header("authorization", `Basic ${btoa(String.fromCharCode(...bytes))}`);
    }
    case "OAUTH": {
      const token = info["token"]?.trim();
      return token
        ? header("authorization", `Bearer ${token}`)
        : invalid("auth_info needs a token");
    }
    case "CUSTOM":
      if (more.length > 0 || !/^[\w-]{1,64}$/.test(key) || reservedHeader.test(key) || !value) {
        return invalid("auth_info needs the name and value of one authentication header");
      }
      return header(key, value);
    default:
      return invalid("auth_mode must be NONE, BASIC, OAUTH or CUSTOM");
  }
}

/** Fills in the stored password or header value, if `info` has only the user's or the header's name. */
export function withStoredSecret(
  mode: string,
  info: AuthHeaders,
  stored: AuthHeaders,
): AuthHeaders {
  const [value = ""] = Object.values(stored);
  const [name, ...others] = Object.keys(info);
  if (mode === "CUSTOM" && name !== undefined && others.length === 0 && info[name] === "")
    return { [name]: value };
  if (mode !== "BASIC" || !info["username"] || info["password"]) return info;
  const bytes = Uint8Array.from(atob(value.slice("Basic ".length)), (char) => char.charCodeAt(0));
  const pair = new TextDecoder().decode(bytes);
  return { ...info, password: pair.slice(pair.indexOf(":") + 1) };
}
