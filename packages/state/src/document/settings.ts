// The system settings and a project's metadata, under the names that the API has for them.

import { err, ok } from "@sampan/env";
import {
  type Configuration,
  checkChange,
  configurationItems,
  normalizeTrashSetting,
} from "@sampan/registry/checks";
import { initialPolicySettings, type PolicySetting } from "@sampan/registry/schema";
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

const limit = integer(-1, 2 ** 31 - 1);

export const metadataFields = {
  auto_scan: flag("Scan images when they are pushed"),
  auto_sbom_generation: flag("Generate an SBOM for each pushed image"),
  enable_content_trust_cosign: flag("Require a cosign signature for pulls"),
  enable_content_trust: flag("Require a notation signature for pulls"),
  content_trust_audit_only: flag("Only log the pulls that the signature policy would deny"),
  prevent_vul: flag("Deny pulls of vulnerable images"),
  severity: about(
    "Lowest severity that denies a pull",
    choice(["none", "low", "medium", "high", "critical"]),
    "none",
  ),
  prevent_vul_fixable_only: flag("Count only vulnerabilities that have a fix"),
  prevent_vul_kernel_headers: flag("Count the kernel's vulnerabilities in packages of its headers"),
  prevent_vul_grace_hours: about(
    "Grace period of the vulnerability policy",
    integer(0, 365 * 24),
    0,
  ),
  prevent_vul_audit_only: flag("Only log the pulls that the vulnerability policy would deny"),
  prevent_vul_vex: flag("Apply the project's VEX documents"),
  prevent_vul_allow_not_covered: flag("Allow images that the advisories do not cover"),
  prevent_vul_strict_coverage: flag("Deny images that were only partly examined", true),
  prevent_vul_unrated: about(
    "Whether findings without a rating deny a pull",
    choice(["auto", "block", "allow"]),
    "auto",
  ),
  reuse_sys_cve_allowlist: flag("Use the system's CVE allowlist instead of the project's", true),
  trash_retention: about(
    "How long deletions stay in the recycle bin, such as 30d or off",
    trashPeriod,
    "default",
  ),
  proxy_speed_kb: about("Bandwidth limit of a proxy cache, in KiB/s", limit, -1),
  max_upstream_conn: about("Connection limit of a proxy cache", limit, -1),
  proxy_cache_local_on_not_found: flag("Serve cached images that the upstream has deleted"),
  proxy_referrer_api: flag("Forward referrers requests to the upstream"),
  proxy_cache_filter_pattern: about("Repositories that may be cached", text(1024), ""),
  proxy_cache_filter_kind: about(
    "Syntax of the filter",
    choice(["doublestar", "regex"]),
    "doublestar",
  ),
  proxy_cache_size_limit: about("Size above which a proxy cache evicts images", size, "unlimited"),
};

export const metadata = object(metadataFields);

/** The metadata that can be set for all projects. */
export const policyMetadata = object(
  Object.fromEntries(
    Object.entries(metadataFields).filter(([key]) => key in initialPolicySettings),
  ) as Pick<typeof metadataFields, PolicySetting>,
);
