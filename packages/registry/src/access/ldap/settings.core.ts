// The LDAP settings in the form in which they are used, and the checks that need several of them.

import {
  type Configuration,
  normalizeDn,
  parseServerUrls,
  serverUrlsRule,
} from "../../base/index.ts";

export type Scope = "base" | "one" | "sub";

interface Transport {
  /** Applies to `ldap://` URLs. */
  readonly startTls: boolean;
  readonly verifyCert: boolean;
  /** For connecting, and for each request. */
  readonly timeoutMs: number;
}

export interface Server extends Transport {
  /** It always has a port. */
  readonly url: URL;
  /** For the whole use of the connection. */
  readonly operationMs: number;
}

export interface LdapSettings extends Transport {
  readonly urls: readonly URL[];
  /** Empty for anonymous searches. Active Directory also accepts `user@domain`. */
  readonly searchDn: string;
  readonly searchPassword: string;
  readonly baseDn: string;
  readonly scope: Scope;
  readonly filter: string;
  readonly nameAttribute: string;
  readonly groups: {
    readonly baseDn: string;
    readonly scope: Scope;
    readonly filter: string;
    readonly nameAttribute: string;
    /** Empty if users do not list their groups, which are then found by a search. */
    readonly membershipAttribute: string;
    readonly adminDn: string;
    readonly isParallel: boolean;
    readonly isNested: boolean;
    readonly includesPrimary: boolean;
  };
}

/** The directory cannot be used. The message is for an administrator and contains no secret. */
export class DirectoryError extends Error {
  /** The server's result code, or null if it sent none. */
  readonly resultCode: number | null;

  constructor(message: string, resultCode: number | null = null) {
    super(message);
    this.resultCode = resultCode;
  }
}

/** The settings are incomplete or invalid, so the directory was not asked. */
export class SettingsError extends DirectoryError {}

/** A server refused the search account. Every other would too, and count it towards a lockout. */
export class SearchAccountError extends DirectoryError {}

/** As in Harbor, such a value matches no group, and logins go on. The connection test reports it. */
export function hasInvalidAdminDn({ ldap_group_admin_dn: dn }: Configuration): boolean {
  return dn !== "" && normalizeDn(dn) === null;
}

/** Throws SettingsError if the settings cannot work. */
export function settingsOf(configuration: Configuration, searchPassword: string): LdapSettings {
  if (configuration.ldap_url === "") throw new SettingsError("ldap_url is not set");
  const urls = parseServerUrls(configuration.ldap_url);
  if (urls === null) throw new SettingsError(`ldap_url ${serverUrlsRule}`);
  for (const item of ["ldap_base_dn", "ldap_group_base_dn"] as const) {
    if (configuration[item] !== "" && normalizeDn(configuration[item]) === null) {
      throw new SettingsError(`${item} must be a DN, such as ou=people,dc=example,dc=com`);
    }
  }
  // Many servers would accept this bind as an anonymous one, and then find no users.
  if (configuration.ldap_search_dn !== "" && searchPassword === "") {
    throw new SettingsError("ldap_search_password is not set for this server and search DN");
  }
  const membershipAttribute = configuration.ldap_group_membership_attribute;
  return {
    urls,
    startTls: configuration.ldap_start_tls,
    verifyCert: configuration.ldap_verify_cert,
    timeoutMs: configuration.ldap_timeout * 1000,
    searchDn: configuration.ldap_search_dn,
    searchPassword,
    baseDn: configuration.ldap_base_dn,
    scope: scopeOf(configuration.ldap_scope),
    filter: configuration.ldap_filter,
    nameAttribute: configuration.ldap_uid,
    groups: {
      baseDn: configuration.ldap_group_base_dn || configuration.ldap_base_dn,
      scope: scopeOf(configuration.ldap_group_search_scope),
      filter: configuration.ldap_group_search_filter,
      nameAttribute: configuration.ldap_group_attribute_name || "cn",
      membershipAttribute: membershipAttribute.toLowerCase() === "none" ? "" : membershipAttribute,
      adminDn: hasInvalidAdminDn(configuration) ? "" : configuration.ldap_group_admin_dn,
      isParallel: configuration.ldap_group_attach_parallel,
      isNested: configuration.ldap_nested_groups,
      includesPrimary: configuration.ldap_primary_group,
    },
  };
}

function scopeOf(number: number): Scope {
  return (["base", "one"] as const)[number] ?? "sub";
}

/** Returns true if a search from `base` with this scope includes the entry `dn`. */
export function isInScope(dn: string, base: string, scope: Scope): boolean {
  // In the normal form, a comma only ever separates components.
  const entry = normalizeDn(dn)?.split(",");
  const top = normalizeDn(base)?.split(",");
  if (entry === undefined || top === undefined) return false;
  const depth = entry.length - top.length;
  const fits = { base: depth === 0, one: depth === 1, sub: depth >= 0 }[scope];
  return fits && top.every((component, index) => entry[depth + index] === component);
}

/**
 * Returns true if a test of the `tested` settings may use the stored search password. It may only if
 * the password goes where it always goes, and is as well protected on the way.
 */
export function mayUseStoredPassword(stored: Configuration, tested: Configuration): boolean {
  const known = new Set(parseServerUrls(stored.ldap_url)?.map(({ href }) => href));
  const isSafe = (url: URL) =>
    known.has(url.href) && protection(url, tested) >= protection(url, stored);
  return (
    stored.ldap_search_dn === tested.ldap_search_dn &&
    (parseServerUrls(tested.ldap_url)?.every(isSafe) ?? false)
  );
}

/** Returns 0 for clear text, 1 for TLS, and 2 for TLS with a verified certificate. */
function protection(url: URL, { ldap_start_tls, ldap_verify_cert }: Configuration): number {
  if (url.protocol === "ldap:" && !ldap_start_tls) return 0;
  return ldap_verify_cert ? 2 : 1;
}
