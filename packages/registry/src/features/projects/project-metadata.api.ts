// Validates project metadata, with Harbor's keys. All values are strings, including "true" and
// "false".

import { err, ok, type Result } from "@sampan/env";
import { normalizeTrashSetting } from "../../core/trash-period.ts";
import { storageLimitBytesMax } from "../quotas/quota.core.ts";

type Rule =
  /** A boolean; both values are accepted. */
  | "flag"
  | "severity"
  | "id"
  /** One of `unratedChoices`. */
  | "unrated"
  /** A whole number of hours, up to `graceHoursMax`. */
  | "hours"
  /** The ID of the retention policy, which clients cannot set directly. */
  | "retention"
  /** A positive 32-bit integer, or -1 or 0 for no limit. */
  | "limit"
  /** A number of bytes, or -1 or 0 for no limit. */
  | "size"
  /** A duration, `off` or `default`. */
  | "period"
  /** Part of the repository filter, whose pattern and kind are validated together. */
  | "filter";

const rules: Readonly<Record<string, Rule>> = {
  public: "flag",
  enable_content_trust: "flag",
  enable_content_trust_cosign: "flag",
  // An option of the signature policy that Harbor lacks.
  content_trust_audit_only: "flag",
  prevent_vul: "flag",
  severity: "severity",
  // Options of the vulnerability policy that Harbor lacks.
  prevent_vul_fixable_only: "flag",
  prevent_vul_kernel_headers: "flag",
  prevent_vul_grace_hours: "hours",
  prevent_vul_audit_only: "flag",
  prevent_vul_vex: "flag",
  prevent_vul_allow_not_covered: "flag",
  prevent_vul_strict_coverage: "flag",
  prevent_vul_unrated: "unrated",
  auto_scan: "flag",
  auto_sbom_generation: "flag",
  reuse_sys_cve_allowlist: "flag",
  retention_id: "retention",
  // The ID that an imported project had in Harbor, whose portal URLs contain it.
  harbor_project_id: "id",
  // How long the recycle bin, which Harbor lacks, keeps a deletion.
  trash_retention: "period",
};

/** The settings of proxy cache projects. They are ignored for other projects, as in Harbor. */
const proxyRules: Readonly<Record<string, Rule>> = {
  proxy_speed_kb: "limit",
  max_upstream_conn: "limit",
  proxy_cache_local_on_not_found: "flag",
  proxy_referrer_api: "flag",
  proxy_cache_filter_pattern: "filter",
  proxy_cache_filter_kind: "filter",
  // A setting that Harbor lacks.
  proxy_cache_size_limit: "size",
};

const severities = ["none", "low", "medium", "high", "critical"];
const unratedChoices = ["auto", "block", "allow"];
const graceHoursMax = 365 * 24;

export function isMetadataKey(key: string): boolean {
  return Object.hasOwn(rules, key) || Object.hasOwn(proxyRules, key);
}

export function isProxyKey(key: string): boolean {
  return Object.hasOwn(proxyRules, key);
}

/** Returns the value to store, null if the key is to be omitted, or an error message. */
export function readMetadata(
  key: string,
  value: string,
  isProxy: boolean,
): Result<string | null, string> {
  if (!isProxy && isProxyKey(key)) return ok(null);
  const rule = isMetadataKey(key) ? (rules[key] ?? proxyRules[key]) : undefined;
  switch (rule) {
    case "flag":
      return readFlag(key, value);
    case "severity": {
      const severity = value.toLowerCase();
      if (severities.includes(severity)) return ok(severity);
      return err(`metadata severity must be one of ${severities.join(", ")}`);
    }
    case "unrated":
      if (unratedChoices.includes(value.toLowerCase())) return ok(value.toLowerCase());
      return err(`metadata ${key} must be one of ${unratedChoices.join(", ")}`);
    case "hours":
      if (/^\d{1,5}$/.test(value) && Number(value) <= graceHoursMax) return ok(`${Number(value)}`);
      return err(`metadata ${key} must be a whole number from 0 to ${graceHoursMax}`);
    case "id":
      return /^[1-9]\d{0,9}$/.test(value) ? ok(value) : err(`metadata ${key} must be an ID`);
    case "retention":
      return value === "" ? ok(null) : err("metadata retention_id cannot be set directly");
    case "limit":
      if (/^(?:-1|\d{1,10})$/.test(value) && Number(value) < 2 ** 31) return ok(`${Number(value)}`);
      return err(`metadata ${key} must be a whole number below 2^31, or -1 for no limit`);
    case "size":
      if (/^(?:-1|\d{1,16})$/.test(value) && Number(value) <= storageLimitBytesMax) {
        return ok(`${Number(value)}`);
      }
      return err(`metadata ${key} must be a whole number of bytes up to 2^50, or -1 for no limit`);
    case "period":
      return readPeriod(key, value, isProxy);
    case "filter":
      return ok(value);
    case undefined:
      return err(`unknown metadata key ${JSON.stringify(key)}`);
  }
}

function readPeriod(key: string, value: string, isProxy: boolean): Result<string, string> {
  const period = normalizeTrashSetting(value);
  if (!period.ok) return err(`metadata ${key} ${period.error}`);
  if (!isProxy || ["off", "default"].includes(period.value)) return period;
  return err(`cannot set metadata ${key}: a proxy cache project has no recycle bin`);
}

// The values that Go's `strconv.ParseBool` accepts, since Harbor's clients may send any of them.
const yes = ["true", "True", "TRUE", "t", "T", "1"];
const no = ["false", "False", "FALSE", "f", "F", "0"];

function readFlag(key: string, value: string): Result<"true" | "false", string> {
  if (yes.includes(value)) return ok("true");
  return no.includes(value) ? ok("false") : err(`metadata ${key} must be "true" or "false"`);
}
