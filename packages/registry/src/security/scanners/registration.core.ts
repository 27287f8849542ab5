// A scanner registration, and the validation of its connection settings. Registrations are stored
// as JSON, so their property names are stored names.

import type { Result } from "@sampan/env";

export type AdapterAuth = "" | "Basic" | "Bearer" | "APIKey";

/** What is needed to call an adapter. */
export interface AdapterTarget {
  /** Has no trailing slash. */
  readonly url: string;
  readonly auth: AdapterAuth;
  /** Empty if `auth` is empty. */
  readonly credential: string;
  readonly skipCertVerify: boolean;
}

export interface RegistrationFields extends Omit<AdapterTarget, "credential"> {
  readonly name: string;
  readonly description: string;
  /** The URL that the API returns: as the client spelled it, but without final slashes, as in Harbor. */
  readonly sentUrl?: string;
  /** Encrypted and bound to the URL; null if `auth` is empty. */
  readonly sealedCredential: string | null;
  readonly disabled: boolean;
  /** The registry's origin in the request that saved this. Used if there is no external URL. */
  readonly registryUrl: string;
}

export interface Registration extends RegistrationFields {
  readonly uuid: string;
  readonly createdMs: number;
  readonly updatedMs: number;
}

/** The built-in scanner has no record. Projects store its uuid, so that must not change. */
export const builtIn: Registration = {
  uuid: "00000000-0000-4000-8000-000000000001",
  name: "Sampan",
  description: "The built-in vulnerability scanner",
  url: "sampan://built-in",
  auth: "",
  sealedCredential: null,
  skipCertVerify: false,
  disabled: false,
  registryUrl: "",
  createdMs: 0,
  updatedMs: 0,
};

export function isBuiltIn({ uuid }: { readonly uuid: string }): boolean {
  return uuid === builtIn.uuid;
}

/** Harbor's API description gives the header's name, and its server accepts `APIKey`. */
const authByName: ReadonlyMap<string, AdapterAuth> = new Map([
  ["", ""],
  ["Basic", "Basic"],
  ["Bearer", "Bearer"],
  ["APIKey", "APIKey"],
  ["X-ScannerAdapter-API-Key", "APIKey"],
]);

/**
 * Validates connection settings. An empty credential is taken from `stored`, but never for another
 * URL: that would let a caller read the credential by directing it to a server of their own.
 */
export function parseTarget(
  given: Omit<AdapterTarget, "auth"> & { readonly auth: string },
  stored: AdapterTarget | null,
): Result<AdapterTarget, string> {
  const invalid = (error: string) => ({ ok: false, error }) as const;
  const parsed = URL.parse(given.url);
  if (parsed === null || !/^https?:$/.test(parsed.protocol)) {
    return invalid("url must start with http:// or https:// and name a host");
  }
  if (`${parsed.username}${parsed.password}${parsed.search}${parsed.hash}` !== "") {
    return invalid("url must not contain credentials, a query or a fragment");
  }
  const url = parsed.origin + parsed.pathname.replace(/\/+$/, "");
  const auth = authByName.get(given.auth.trim());
  if (auth === undefined) return invalid("auth must be empty, Basic, Bearer or APIKey");
  const { skipCertVerify } = given;
  if (auth === "") return { ok: true, value: { url, auth, credential: "", skipCertVerify } };
  const credential = given.credential || (stored?.url === url ? stored.credential : "");
  if (credential === "") {
    const when = stored === null || stored.url === url ? `for auth ${auth}` : "if the url changes";
    return invalid(`access_credential is required ${when}`);
  }
  if (auth === "Basic" && !credential.includes(":")) {
    return invalid("access_credential must be USER:PASSWORD for auth Basic");
  }
  if (auth !== "Basic" && !/^[ -~]+$/.test(credential)) {
    return invalid("access_credential must contain only printable ASCII characters");
  }
  return { ok: true, value: { url, auth, credential, skipCertVerify } };
}
