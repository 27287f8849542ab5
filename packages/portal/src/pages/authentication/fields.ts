// The settings of each login provider in the order of the form, and the requests that save and test them.

import type { ApiConfiguration, ApiLdapPingRequest } from "@sampan/registry/schema";

export const providerSections = {
  ldap_auth: {
    ldapServer: [
      "ldap_url",
      "ldap_search_dn",
      "ldap_search_password",
      "ldap_timeout",
      "ldap_start_tls",
      "ldap_verify_cert",
    ],
    ldapUsers: ["ldap_base_dn", "ldap_uid", "ldap_filter", "ldap_scope"],
    groups: [
      "ldap_group_base_dn",
      "ldap_group_search_filter",
      "ldap_group_attribute_name",
      "ldap_group_membership_attribute",
      "ldap_group_admin_dn",
      "ldap_group_search_scope",
      "ldap_nested_groups",
      "ldap_primary_group",
      "ldap_group_attach_parallel",
    ],
  },
  oidc_auth: {
    oidcProvider: [
      "oidc_name",
      "oidc_endpoint",
      "oidc_client_id",
      "oidc_client_secret",
      "oidc_verify_cert",
    ],
    oidcSignIn: [
      "oidc_scope",
      "oidc_user_claim",
      "oidc_extra_redirect_parms",
      "oidc_auto_onboard",
      "oidc_logout",
      "primary_auth_mode",
    ],
    groups: ["oidc_groups_claim", "oidc_admin_group", "oidc_group_filter"],
  },
} as const;

type Sections = typeof providerSections;
export type ProviderMode = keyof Sections;
export type SectionName = { [Mode in ProviderMode]: keyof Sections[Mode] }[ProviderMode];
export type FieldName =
  | Sections["ldap_auth"][keyof Sections["ldap_auth"]][number]
  | Sections["oidc_auth"][keyof Sections["oidc_auth"]][number];

export type Value = string | number | boolean;
export type Values = Readonly<Partial<Record<FieldName | "auth_mode", Value>>>;

export function isProviderMode(mode: unknown): mode is ProviderMode {
  return mode === "ldap_auth" || mode === "oidc_auth";
}

export function sectionsOf(mode: unknown): [SectionName, readonly FieldName[]][] {
  return isProviderMode(mode)
    ? (Object.entries(providerSections[mode]) as [SectionName, readonly FieldName[]][])
    : [];
}

/** The API never returns these, and an empty value leaves the stored one unchanged. */
export function isSecret(name: string): boolean {
  return name === "ldap_search_password" || name === "oidc_client_secret";
}

export function valuesOf(items: ApiConfiguration): Values {
  return Object.fromEntries(Object.entries(items).map(([name, item]) => [name, item?.value]));
}

/** Returns the changed values of the selected provider. Edits to hidden fields are not saved. */
export function changeOf(items: ApiConfiguration, edits: Values): Record<string, Value> {
  const saved = valuesOf(items);
  const mode = edits.auth_mode ?? saved.auth_mode;
  const change: Record<string, Value> = {};
  for (const name of ["auth_mode" as const, ...sectionsOf(mode).flatMap(([, names]) => names)]) {
    const edit = edits[name];
    if (edit === undefined) continue;
    let value = typeof edit === "string" && !isSecret(name) ? edit.trim() : edit;
    if (typeof saved[name] === "number") value = Number(value);
    // A nested claim that an earlier release stored takes effect only once it is saved again.
    const isClaimPath = name.endsWith("_claim") && /[./]/.test(String(value));
    if (isClaimPath || value !== (saved[name] ?? "")) change[name] = value;
  }
  // The registry does not allow self-registration beside a provider.
  if (isProviderMode(change["auth_mode"]) && items["self_registration"]?.value === true) {
    change["self_registration"] = false;
  }
  return change;
}

/** No login can succeed without these. */
const requiredFields: Readonly<Record<ProviderMode, readonly FieldName[]>> = {
  ldap_auth: ["ldap_url", "ldap_base_dn", "ldap_uid"],
  oidc_auth: ["oidc_endpoint", "oidc_client_id"],
};

/** Returns the required fields of the selected provider that are empty. */
export function missingFields(values: Values): FieldName[] {
  const mode = values.auth_mode;
  const required = isProviderMode(mode) ? requiredFields[mode] : [];
  return required.filter((name) => String(values[name] ?? "").trim() === "");
}

export function ldapPingOf(values: Values): ApiLdapPingRequest {
  const text = (name: FieldName): string => String(values[name] ?? "");
  return {
    ldap_url: text("ldap_url"),
    ldap_search_dn: text("ldap_search_dn"),
    ldap_search_password: text("ldap_search_password"),
    ldap_base_dn: text("ldap_base_dn"),
    ldap_filter: text("ldap_filter"),
    ldap_uid: text("ldap_uid"),
    ldap_scope: Number(values.ldap_scope),
    ldap_connection_timeout: Number(values.ldap_timeout),
    ldap_start_tls: values.ldap_start_tls === true,
    ldap_verify_cert: values.ldap_verify_cert === true,
  };
}
