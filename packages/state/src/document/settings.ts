// The system settings and a project's metadata, under the names that the API has for them.

import { err, ok } from "@sampan/env";
import {
  type Configuration,
  checkChange,
  configurationItems,
  normalizeTrashSetting,
} from "@sampan/registry/checks";
import {
  type PolicySetting,
  type ProjectSetting,
  type ProjectSettingKey,
  type ProjectSettingValue,
  policySettingRows,
  projectSettingRows,
  type projectSettings,
} from "@sampan/registry/schema";
import { about, type Field, object, scalar } from "./field.ts";
import { choice, flag, integer, size, text } from "./scalars.ts";
import { secret } from "./secret.ts";

function setting(name: string, item: { default: unknown; means: string }): Field<unknown> {
  if (typeof item.default === "boolean") return flag(item.means, item.default);
  const isNumber = typeof item.default === "number";
  const checked = scalar<unknown>({ type: isNumber ? "integer" : "string" }, (given) => {
    const change = checkChange({
      [name]: isNumber && /^-?\d+$/.test(given) ? Number(given) : given,
    });
    if (!change.ok) return err(change.error.replace(`${name} `, ""));
    const key = name as keyof Configuration;
    return ok(change.value.texts[key] ?? change.value.items[key]);
  });
  return about(item.means, checked, item.default);
}

const items = Object.fromEntries(
  Object.entries(configurationItems).map(([name, item]) => [name, setting(name, item)]),
) as { [Name in keyof Configuration]: Field<Configuration[Name]> };

const trashPeriod = scalar<string>({ type: "string" }, normalizeTrashSetting);

export const settings = object({
  ...items,
  storage_per_project: about("Default storage quota of a new project", size, "unlimited"),
  trash_retention: about(configurationItems.trash_retention.means, trashPeriod, "default"),
  ldap_search_password: about("Password of ldap_search_dn", secret),
  oidc_client_secret: about("Secret of oidc_client_id", secret),
});

function metadataField(row: ProjectSetting, means: string): Field<unknown> {
  switch (row.type) {
    case "boolean":
      return flag(means, row.default);
    case "choice":
    case "text":
      return about(means, row.choices ? choice(row.choices) : text(1024), row.default);
    case "hours":
      return about(means, integer(0, row.max), row.default);
    case "count":
    case "rate":
    case "id":
      return about(means, integer(-1, 2 ** 31 - 1), row.default);
    case "size":
      return about(means, size, "unlimited");
    case "period":
      return about(means, trashPeriod, row.default);
  }
}

/** Exports are kept in version control, so their fields stay in this order. Other settings follow. */
const releasedOrder =
  `auto_scan auto_sbom_generation enable_content_trust_cosign enable_content_trust
  content_trust_audit_only prevent_vul severity prevent_vul_fixable_only prevent_vul_kernel_headers
  prevent_vul_grace_hours prevent_vul_audit_only prevent_vul_vex prevent_vul_allow_not_covered
  prevent_vul_strict_coverage prevent_vul_unrated reuse_sys_cve_allowlist trash_retention proxy_speed_kb
  max_upstream_conn proxy_cache_local_on_not_found proxy_referrer_api proxy_cache_filter_pattern
  proxy_cache_filter_kind proxy_cache_size_limit`.split(/\s+/);

type Table = typeof projectSettings;
type FieldsOf<Keys extends ProjectSettingKey> = {
  [Key in Keys as Table[Key] extends { means: string } ? Key : never]: Field<
    Table[Key]["type"] extends "size" ? string : ProjectSettingValue<Key>
  >;
};

function fieldsOf<Keys extends ProjectSettingKey>(rows: readonly ProjectSetting[]) {
  const placeOf = ({ key }: ProjectSetting) => [...releasedOrder, key].indexOf(key);
  const entries = rows
    .toSorted((a, b) => placeOf(a) - placeOf(b))
    .flatMap((row) => (row.means ? [[row.key, metadataField(row, row.means)]] : []));
  return Object.fromEntries(entries) as FieldsOf<Keys>;
}

export const metadataFields = fieldsOf(projectSettingRows);
export const metadata = object(metadataFields);

/** The metadata that can be set for all projects. */
export const policyMetadata = object(fieldsOf<PolicySetting>(policySettingRows));
