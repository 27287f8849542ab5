// The runtime settings of LDAP and OIDC logins, under Harbor's names.

import { tryParseJsonObject } from "@sampan/env/parse";
import { parseGroupAge } from "../values/group-age.core.ts";
import { storedGroupFilterFault } from "../values/group-filter.core.ts";
import { unsafeUrlReason } from "../values/issuer-url.core.ts";
import { parseServerUrls, serverUrlsRule } from "../values/servers.core.ts";
import { atMost, type Item, oneOf, type Value } from "./item.core.ts";

const textCharsMax = 2_048;
const ldapTimeoutSMax = 60;

function text(means: string, refuse?: (value: string) => string | null) {
  const check = (value: Value) =>
    atMost(textCharsMax)(value) ?? (value === "" ? null : (refuse?.(String(value)) ?? null));
  return { default: "", means, refuse: check, trimmed: true } as const;
}

function scope(means: string) {
  const refuse = (value: Value) =>
    value === 0 || value === 1 || value === 2
      ? null
      : "must be 0 (base), 1 (one level) or 2 (subtree)";
  return { default: 2, means: `${means}: 0 (base), 1 (one level) or 2 (subtree)`, refuse } as const;
}

function attribute(value: string): string | null {
  return /^(?:[A-Za-z][\w;-]*|\d+(?:\.\d+)+)$/.test(value)
    ? null
    : "must be the name of an LDAP attribute, such as uid";
}

/** A URL with credentials would be returned by the API and written to the log. */
function isPlainUrl(value: string, protocols: readonly string[]): boolean {
  const url = URL.parse(value);
  if (url === null || !protocols.includes(url.protocol) || url.hostname === "") return false;
  return url.username === "" && url.password === "" && url.search === "" && url.hash === "";
}

function ldapUrls(value: string): string | null {
  return parseServerUrls(value) === null ? serverUrlsRule : null;
}

function issuerUrl(value: string): string | null {
  if (!isPlainUrl(value, ["https:", "http:"])) {
    return "must be the issuer's URL, such as https://login.example.com/realms/staff";
  }
  if (value.includes("/.well-known/")) return "must be the issuer's URL, without /.well-known/…";
  const unsafe = unsafeUrlReason(value);
  return unsafe === null ? null : `is not safe: ${unsafe}`;
}

function stringMap(value: string): string | null {
  const fault = 'must be a JSON object of strings, such as {"prompt":"consent"}';
  const parsed = tryParseJsonObject(value);
  return parsed && Object.values(parsed).every((each) => typeof each === "string") ? null : fault;
}

export const loginItems = {
  auth_mode: {
    default: "db_auth",
    means: "Login provider beside local accounts: db_auth (none), ldap_auth or oidc_auth",
    refuse: oneOf("db_auth", "ldap_auth", "oidc_auth"),
  },
  primary_auth_mode: { default: false, means: "Make the provider the portal's default login" },
  ldap_url: text("URL of the LDAP server, or several for failover", ldapUrls),
  ldap_search_dn: text("DN that searches the directory; empty for anonymous searches"),
  ldap_base_dn: text("DN under which users are searched"),
  ldap_filter: text("LDAP filter that users must match"),
  ldap_uid: {
    ...text("Attribute that holds the user name", attribute),
    default: "cn",
    zeroIsDefault: true,
  },
  ldap_scope: scope("Scope of user searches"),
  ldap_timeout: {
    default: 5,
    means: "Timeout of LDAP requests, in seconds",
    zeroIsDefault: true,
    refuse: (value) =>
      Number(value) >= 1 && Number(value) <= ldapTimeoutSMax
        ? null
        : `must be between 1 and ${ldapTimeoutSMax}`,
  },
  ldap_verify_cert: { default: true, means: "Verify the certificate of the LDAP server" },
  ldap_start_tls: {
    default: false,
    means: "Require StartTLS on ldap:// connections",
  },
  ldap_group_base_dn: text("DN under which groups are searched"),
  ldap_group_admin_dn: text("DN of the group whose members are administrators"),
  ldap_group_attribute_name: text("Attribute that holds the group name", attribute),
  ldap_group_search_filter: text("LDAP filter that groups must match"),
  ldap_group_search_scope: scope("Scope of group searches"),
  ldap_group_attach_parallel: { default: false, means: "Look up a user's groups concurrently" },
  ldap_group_membership_attribute: {
    ...text(
      "Attribute of a user that lists their groups; none searches the groups instead",
      attribute,
    ),
    default: "memberof",
    zeroIsDefault: true,
  },
  ldap_nested_groups: {
    default: false,
    means:
      "Also count the groups that contain a user's groups, including the administrators' group",
  },
  ldap_primary_group: {
    default: false,
    means: "Also count a user's primary group in Active Directory, usually Domain Users",
  },
  oidc_name: text("Name of the OIDC provider on the login page"),
  oidc_endpoint: text("Issuer URL of the OIDC provider", issuerUrl),
  oidc_client_id: text("Client ID of this registry at the provider"),
  oidc_scope: text("Scopes to request, separated by commas"),
  oidc_user_claim: text("Claim that holds the user name; may be nested"),
  oidc_groups_claim: text(
    "Claim that lists the user's groups; may be nested, as realm_access.roles",
  ),
  oidc_admin_group: text("Group whose members are administrators"),
  oidc_group_filter: text("Regular expression that groups must match", storedGroupFilterFault),
  oidc_verify_cert: { default: true, means: "Verify the certificate of the OIDC provider" },
  oidc_auto_onboard: { default: false, means: "Create accounts without asking for a user name" },
  oidc_extra_redirect_parms: {
    ...text("Extra parameters of the authorization request, as a JSON object", stringMap),
    default: "{}",
    zeroIsDefault: true,
  },
  oidc_groups_max_age: {
    ...text("How long groups count that no refresh confirms; default is 1d", (value) =>
      value === "default" || parseGroupAge(value) !== null
        ? null
        : "must be a duration such as 12h, forever, or default",
    ),
    default: "default",
  },
  oidc_logout: { default: false, means: "Also log out at the provider" },
} as const satisfies Readonly<Record<string, Item>>;

/** The secret items, each with the item that holds the only URL to which it may be sent. */
export const secretUrlItems = {
  ldap_search_password: "ldap_url",
  oidc_client_secret: "oidc_endpoint",
} as const;

export type SecretName = keyof typeof secretUrlItems;
export const secretNames = Object.keys(secretUrlItems) as readonly SecretName[];
export const secretCharsMax = 1_024;
