// The runtime settings, under Harbor's names. One table has the supported items, and another has
// Harbor's items for features that this registry lacks.

import type { Result } from "@sampan/env";
import { normalizeTrashSetting, parseTrashPeriod } from "../../core/trash-period.ts";
import { parseHostAliases } from "../values/hosts.core.ts";
import { parsePullRetention } from "../values/pull-retention.core.ts";
import { parseScrubInterval, parseScrubRate } from "../values/scrub-values.core.ts";
import { parseSyslogEndpoint } from "../values/syslog.core.ts";
import { atMost, type Item, oneOf, type Value } from "./item.core.ts";
import { loginItems, type SecretName, secretCharsMax, secretUrlItems } from "./login-items.core.ts";

/** Harbor's limit of ten digits. */
const numberMax = 9_999_999_999;
const positive = (value: Value) =>
  Number(value) >= 1 && Number(value) <= numberMax ? null : `must be between 1 and ${numberMax}`;
const limit = (value: Value) =>
  Number(value) === -1 || Number(value) > 0
    ? null
    : "must be a number of bytes, or -1 for no limit";
/** A prefix may contain only characters that are safe in a login name. */
const prefix = (value: Value) =>
  /^[^\s:,"\p{C}]{1,32}$/u.test(String(value))
    ? null
    : 'must have 1 to 32 characters, with no spaces and none of : , "';

export const configurationItems = {
  ...loginItems,
  self_registration: { default: false, means: "Allow visitors to create their own accounts" },
  project_creation_restriction: {
    default: "everyone",
    means: "Who can create projects: everyone (any logged-in user) or adminonly",
    refuse: oneOf("everyone", "adminonly"),
  },
  anonymous_access: {
    default: true,
    means: "Serve public projects to clients without a login",
  },
  public_project_restriction: {
    default: "everyone",
    means: "Who can make a project public: everyone (its own administrators too) or adminonly",
    refuse: oneOf("everyone", "adminonly"),
  },
  host_aliases: {
    default: "",
    means: "Other hosts in image names for which all projects answer, such as a replica's source",
    refuse: (value) =>
      atMost(2_048)(value) ??
      (parseHostAliases(String(value)).includes(null)
        ? "must be a list of HOST or HOST:PORT, such as old.example.com,eu.example.com:8443"
        : null),
  },
  read_only: { default: false, means: "Reject pushes, deletions and changes; pulls still work" },
  token_expiration: {
    default: 30,
    means: "Lifetime of a registry bearer token, in minutes",
    refuse: positive,
  },
  session_timeout: {
    default: 60,
    means: "Idle time after which a browser session expires, in minutes",
    refuse: positive,
  },
  second_factor_required: {
    default: "none",
    means: "Which local users must have a second factor: none, admins or all",
    refuse: oneOf("none", "admins", "all"),
  },
  robot_token_duration: {
    default: 30,
    means: "Default lifetime of a robot account, in days",
    refuse: positive,
  },
  robot_name_prefix: { default: "robot$", means: "Prefix of robot account names", refuse: prefix },
  quota_per_project_enable: { default: true, means: "Enable project storage quotas", fixed: true },
  storage_per_project: {
    default: -1,
    means: "Default storage quota of a new project, in bytes; -1 means no limit",
    refuse: limit,
  },
  trash_retention: {
    default: "default",
    means:
      "How long deletions stay in the recycle bin, such as 7d or off; overrides trashRetention",
    refuse(value) {
      const period = normalizeTrashSetting(String(value));
      return period.ok ? null : period.error;
    },
    trimmed: true,
  },
  trash_min_age: {
    default: "1d",
    means:
      "How long a deletion stays in the recycle bin even if the disk is full, such as 12h or 0",
    refuse(value) {
      const age = parseTrashPeriod(String(value));
      return age.ok ? null : `${age.error}; use a duration from 1s to 365d such as 1d, or 0`;
    },
    trimmed: true,
  },
  scrub_interval: {
    default: "30d",
    means: "How often all stored content is verified in the background, such as 7d or off",
    refuse: (value) =>
      parseScrubInterval(String(value)) === null
        ? "must be a duration from 1s to 365d such as 30d, or off"
        : null,
    trimmed: true,
  },
  scrub_rate: {
    default: "20MiB",
    means: "How much the scrub reads each second, such as 100MiB",
    refuse: (value) =>
      atMost(64)(value) ??
      (parseScrubRate(String(value)) === null
        ? "must be a size of at least 64KiB, such as 20MiB"
        : null),
    trimmed: true,
  },
  scrub_depth: {
    default: "auto",
    means: "What the scrub verifies: full (digests), size, or auto (full on disk and size in S3)",
    refuse: oneOf("auto", "full", "size"),
    trimmed: true,
  },
  notification_enable: {
    default: true,
    means: "Send project webhooks; if false, new events are dropped and waiting ones are held",
  },
  audit_log_forward_endpoint: {
    default: "",
    means: "Syslog server that receives the audit log over TCP, as HOST:PORT",
    refuse: (value) =>
      value === "" || parseSyslogEndpoint(String(value)) !== null
        ? null
        : "must be HOST:PORT of a syslog server that accepts TCP, such as logs.example.com:514",
    trimmed: true,
  },
  skip_audit_log_database: {
    default: false,
    means: "Only forward new audit log entries, and do not keep them",
  },
  disabled_audit_log_event_types: {
    default: "",
    means: "Event types to leave out of the audit log, such as pull_artifact,login_user",
    refuse: atMost(2_048),
  },
  audit_pull_retention: {
    default: "default",
    means: "How long pulls stay in the audit log, such as 30d or forever; default is 90d",
    refuse: (value) =>
      atMost(64)(value) ??
      (parsePullRetention(String(value)) === null
        ? "must be a duration from 1d to 10000d such as 90d, forever, or default"
        : null),
    trimmed: true,
  },
  scanner_skip_update_pulltime: {
    default: false,
    means: "Do not count pulls by external scanners, or update pull times for them",
  },
  banner_message: {
    default: "",
    means: "Banner message for the web portal, in Harbor's format",
    refuse: atMost(8_192),
  },
} as const satisfies Readonly<Record<string, Item>>;

type Items = typeof configurationItems;
type Widened<T> = T extends boolean ? boolean : T extends number ? number : string;
export type Configuration = {
  readonly [Name in keyof Items]: Widened<Items[Name]["default"]>;
};

export const defaultConfiguration = Object.fromEntries(
  Object.entries(configurationItems).map(([name, item]) => [name, item.default]),
) as Configuration;

/**
 * Harbor's items for features that this registry lacks, with the values that Harbor returns when
 * they are off. Its clients read all of them and send all of them back.
 */
export const absentItems: Readonly<Record<string, Value>> = {
  uaa_client_id: "",
  uaa_client_secret: "",
  uaa_endpoint: "",
  uaa_verify_cert: false,
  http_authproxy_endpoint: "",
  http_authproxy_tokenreview_endpoint: "",
  http_authproxy_admin_groups: "",
  http_authproxy_admin_usernames: "",
  http_authproxy_verify_cert: true,
  http_authproxy_skip_search: false,
  http_authproxy_server_certificate: "",
};

export type Secrets = Partial<Record<SecretName, string>>;

export type ConfigurationChange = Readonly<Record<string, unknown>>;

/** The texts of the trimmed items, as the client sent them. */
export type SentTexts = Partial<Record<keyof Configuration, string>>;

export interface CheckedChange {
  readonly items: Partial<Configuration>;
  readonly texts: SentTexts;
  readonly secrets: Secrets;
}

/**
 * Returns what to store, or an error message. A null value leaves an item unchanged. So does an empty
 * secret, because secrets are never returned and clients send back what they have read.
 */
export function checkChange(change: ConfigurationChange): Result<CheckedChange, string> {
  const items: Record<string, Value> = {};
  const texts: Record<string, string> = {};
  const secrets: Record<string, string> = {};
  for (const [name, sent] of Object.entries(change)) {
    if (sent === null) continue;
    if (Object.hasOwn(secretUrlItems, name)) {
      if (typeof sent !== "string" || sent.length > secretCharsMax) {
        const error = `${name} must be a string of at most ${secretCharsMax} characters`;
        return { ok: false, error };
      }
      if (sent !== "") secrets[name] = sent;
      continue;
    }
    const item = itemOf(name);
    const value = item === null ? sent : normalized(item, sent);
    const fault = item === null ? absentFault(name, value) : itemFault(item, value);
    if (fault !== null) return { ok: false, error: `${name} ${fault}` };
    if (item !== null && item.fixed === undefined) items[name] = value as Value;
    if (item?.trimmed && String(sent).trim() === value) texts[name] = String(sent);
  }
  return { ok: true, value: { items, texts, secrets } };
}

/** Returns an error message if items contradict each other, or null. */
export function combinationFault(configuration: Configuration): string | null {
  if (configuration.skip_audit_log_database && configuration.audit_log_forward_endpoint === "") {
    return "skip_audit_log_database must be off while audit_log_forward_endpoint is not set";
  }
  if (!configuration.self_registration || configuration.auth_mode === "db_auth") return null;
  return (
    `self_registration must be off while auth_mode is ${configuration.auth_mode}, ` +
    "because visitors could take the names of the provider's users"
  );
}

function normalized(item: Item, sent: unknown): unknown {
  const value = item.trimmed && typeof sent === "string" ? sent.trim() : sent;
  return item.zeroIsDefault && (value === "" || value === 0) ? item.default : value;
}

function itemOf(name: string): Item | null {
  return Object.hasOwn(configurationItems, name) ? configurationItems[name as keyof Items] : null;
}

function itemFault(item: Item, value: unknown): string | null {
  const kind = typeof item.default;
  const fits = kind === "number" ? Number.isSafeInteger(value) : typeof value === kind;
  if (!fits) return `must be a ${kind === "number" ? "whole number" : kind}`;
  if (item.fixed) return value === item.default ? null : `is ${item.default} and cannot be changed`;
  return item.refuse?.(value as Value) ?? null;
}

/**
 * Rejects a request to enable an unsupported feature, so that the client does not assume it works.
 */
function absentFault(name: string, value: unknown): string | null {
  if (name === "scan_all_policy") return null;
  if (!Object.hasOwn(absentItems, name)) return "is not a known setting";
  // Go clients send the zero value for a field that was not set.
  const isOff = value === absentItems[name] || [false, "", 0].some((zero) => value === zero);
  return isOff ? null : "is not supported";
}
