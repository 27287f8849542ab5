// The settings of a project, which Harbor's API calls its metadata. All are stored and sent as strings.
// Validation, the system policies, the command line, `sampan apply` and the portal read this table.

type Value =
  | { readonly type: "boolean"; readonly default: boolean }
  | {
      readonly type: "choice";
      readonly choices: readonly string[];
      readonly default: string;
      /** Completes "is not …" for another value. */
      readonly noun: string;
      /** The order for the minimums, if it is not that of `choices`. */
      readonly weakestFirst?: readonly string[];
    }
  | { readonly type: "hours"; readonly max: number; readonly default: number }
  /** Limits, for which -1 and 0 both mean none. A rate is in Harbor's kilobits per second. */
  | { readonly type: "count" | "rate" | "size"; readonly default: -1 }
  /** A duration, `off` or `default`. */
  | { readonly type: "period"; readonly default: string }
  /** The feature validates a text. */
  | { readonly type: "text"; readonly choices?: readonly string[]; readonly default: string }
  | { readonly type: "id"; readonly default: 0 };

type Row = Value & {
  /** The description in a document of `sampan apply`. */
  readonly means?: string;
  /** The flag and its help. A flag without a value also has the form `--no-NAME`. */
  readonly flag?: readonly [flags: string, help: string];
  /** Marks the switch of a pull policy, and names the setting that makes the policy only log. */
  readonly auditedBy?: string;
  /** A higher value, or true, lets more pulls pass, so a minimum is an upper bound. */
  readonly isLenient?: boolean;
  readonly isReadOnly?: boolean;
};

const off = { type: "boolean", default: false } as const;
const on = { type: "boolean", default: true } as const;
const exemption = { ...off, isLenient: true } as const;

const scanning = {
  auto_scan: {
    ...off,
    means: "Scan images when they are pushed",
    flag: ["--auto-scan", "scan each image when it is pushed"],
  },
  auto_sbom_generation: {
    ...off,
    means: "Generate an SBOM for each pushed image",
    flag: ["--auto-sbom", "generate an SBOM for each image"],
  },
} as const;

const vulnerabilities = {
  prevent_vul: {
    ...off,
    auditedBy: "prevent_vul_audit_only",
    means: "Deny pulls of vulnerable images",
    flag: ["--block", "deny pulls of vulnerable and unscanned images"],
  },
  severity: {
    type: "choice",
    choices: ["none", "low", "medium", "high", "critical"],
    default: "none",
    noun: "a severity",
    isLenient: true,
    means: "Lowest severity that denies a pull",
    flag: [
      "--severity <LEVEL>",
      "lowest severity that blocks: low, medium, high, critical, or none for any finding",
    ],
  },
  prevent_vul_unrated: {
    type: "choice",
    choices: ["auto", "block", "allow"],
    default: "auto",
    noun: "a choice for unrated findings",
    weakestFirst: ["allow", "auto", "block"],
    means: "Whether findings without a rating deny a pull",
    flag: [
      "--unrated <CHOICE>",
      "what findings without a severity rating do: auto, block or allow",
    ],
  },
  prevent_vul_grace_hours: {
    type: "hours",
    max: 365 * 24,
    default: 0,
    isLenient: true,
    means: "Grace period of the vulnerability policy",
    flag: [
      "--grace <DURATION>",
      "time after an advisory's publication before it blocks, such as 7d; 0 for none",
    ],
  },
  prevent_vul_audit_only: {
    ...exemption,
    means: "Only log the pulls that the vulnerability policy would deny",
    flag: ["--audit-only", "log the pulls that --block would deny, and serve them"],
  },
  prevent_vul_fixable_only: {
    ...exemption,
    means: "Count only vulnerabilities that have a fix",
    flag: ["--fixable-only", "block only findings that have a fixed version"],
  },
  prevent_vul_kernel_headers: {
    ...off,
    means: "Count the kernel's vulnerabilities in packages of its headers",
    flag: [
      "--kernel-headers",
      "also block the kernel's vulnerabilities in packages of its headers",
    ],
  },
  prevent_vul_vex: {
    ...exemption,
    means: "Apply the project's VEX documents",
    flag: ["--vex", "apply the project's VEX documents"],
  },
  prevent_vul_allow_not_covered: {
    ...exemption,
    means: "Allow images that the advisories do not cover",
    flag: ["--allow-not-covered", "allow images that the advisory feed does not cover"],
  },
  prevent_vul_strict_coverage: {
    ...on,
    means: "Deny images that were only partly examined",
    flag: [
      "--strict-coverage",
      "deny images for every gap in the scan, such as an end-of-life release",
    ],
  },
} as const;

const allowlist = {
  reuse_sys_cve_allowlist: {
    ...on,
    means: "Use the system's CVE allowlist instead of the project's",
    flag: ["--system-allowlist", "use the system's CVE allowlist instead of the project's"],
  },
} as const;

const signatures = {
  enable_content_trust_cosign: {
    ...off,
    auditedBy: "content_trust_audit_only",
    means: "Require a cosign signature for pulls",
    flag: ["--require-cosign", "deny pulls of images without a trusted cosign signature"],
  },
  enable_content_trust: {
    ...off,
    auditedBy: "content_trust_audit_only",
    means: "Require a notation signature for pulls",
    flag: ["--require-notation", "deny pulls of images without a trusted notation signature"],
  },
  content_trust_audit_only: {
    ...exemption,
    means: "Only log the pulls that the signature policy would deny",
    flag: [
      "--signatures-audit-only",
      "log pulls that lack a required signature instead of denying them",
    ],
  },
  content_trust_excluded_repositories: {
    type: "text",
    default: "",
    means: "Repositories that need no signature, as a pattern without the project's name",
    flag: [
      "--signatures-exclude <PATTERN>",
      "repositories that need no signature, such as '{cache,**/cache}'; '' for none",
    ],
  },
} as const;

const general = {
  trash_retention: {
    type: "period",
    default: "default",
    means: "How long deletions stay in the recycle bin, such as 30d or off",
    flag: [
      "--trash-retention <PERIOD>",
      "how long deletions stay in the recycle bin, such as 30d; off; or default",
    ],
  },
  lazy_pull: {
    type: "choice",
    choices: ["off", "estargz"],
    default: "off",
    noun: "a format for lazy pulls",
    means: "Give each pushed image a copy for lazy pulls, under TAG-esgz",
    flag: [
      "--lazy-pull <FORMAT>",
      "estargz gives each pushed image a copy for lazy pulls, under TAG-esgz; or off",
    ],
  },
} as const;

/** Other projects than proxy caches ignore these, as in Harbor. */
const proxy = {
  proxy_cache_size_limit: {
    type: "size",
    default: -1,
    means: "Size above which a proxy cache evicts images",
    flag: [
      "--proxy-size-limit <SIZE>",
      "evict the least recently pulled images above this size, such as 200GiB; 0 for no limit",
    ],
  },
  proxy_speed_kb: {
    type: "rate",
    default: -1,
    means: "Bandwidth limit of a proxy cache, in kbit/s",
    flag: [
      "--proxy-rate-limit <RATE>",
      "limit for each download, such as 10MiB/s, or a number of kbit/s; 0 for no limit",
    ],
  },
  max_upstream_conn: {
    type: "count",
    default: -1,
    means: "Connection limit of a proxy cache",
    flag: ["--proxy-connections <N>", "concurrent downloads; 0 for no limit"],
  },
  proxy_cache_local_on_not_found: {
    ...off,
    means: "Serve cached images that the upstream has deleted",
    flag: ["--proxy-keep-deleted <BOOL>", "serve cached tags that the upstream has deleted"],
  },
  proxy_referrer_api: {
    ...off,
    means: "Forward referrers requests to the upstream",
    flag: ["--proxy-referrers <BOOL>", "list the upstream's referrers too"],
  },
  proxy_cache_filter_pattern: {
    type: "text",
    default: "",
    means: "Repositories that may be cached",
    flag: ["--proxy-filter <PATTERN>", "serve only matching repositories; '' for all"],
  },
  proxy_cache_filter_kind: {
    type: "text",
    choices: ["doublestar", "regex"],
    default: "doublestar",
    means: "Syntax of the filter",
    flag: ["--proxy-filter-kind <KIND>", "doublestar (default) or regex"],
  },
} as const;

/** These have neither a flag from this table nor a field in a document's metadata. */
const internal = {
  public: off,
  /** Every account may pull. Such a project is not `public`, so Harbor's clients see it as private. */
  internal: off,
  retention_id: { type: "id", default: 0, isReadOnly: true },
  /** The ID that an imported project had in Harbor, whose portal URLs contain it. */
  harbor_project_id: { type: "id", default: 0 },
} as const;

/** The defaults and the minimums of all projects can have these settings. */
const policies = { ...scanning, ...vulnerabilities, ...allowlist, ...signatures };
const groups = { scanning, vulnerabilities, allowlist, signatures, general, proxy, internal };
export const projectSettings = { ...policies, ...general, ...proxy, ...internal };

type Table = typeof projectSettings;
export type ProjectSettingKey = keyof Table;
export type PolicySetting = keyof typeof policies;
type ValueOf<Setting> = Setting extends { choices: readonly (infer Choice)[] }
  ? Choice
  : Setting extends { default: boolean }
    ? boolean
    : Setting extends { default: number }
      ? number
      : string;
export type ProjectSettingValue<Key extends ProjectSettingKey> = ValueOf<Table[Key]>;

type Group = keyof typeof groups;
export type ProjectSetting = Row & { readonly key: ProjectSettingKey; readonly group: Group };
type Metadata = Readonly<Partial<Record<string, string>>>;

/** The rows in the order of the help. */
export const projectSettingRows = Object.entries(groups).flatMap(([group, rows]) =>
  Object.entries<Row>(rows).map(([key, row]) => ({ ...row, key, group }) as ProjectSetting),
);
export const policySettingRows = projectSettingRows.filter(({ key }) => key in policies);
const rowsByKey = new Map<string, ProjectSetting>(projectSettingRows.map((row) => [row.key, row]));

export const findProjectSetting = (key: string) => rowsByKey.get(key);

/** The values that a system policy has if they are not set. */
export const initialPolicySettings = Object.fromEntries(
  policySettingRows.map((row) => [row.key, String(row.default)]),
) as Readonly<Record<PolicySetting, string>>;

/** A vulnerability policy that lacks these settings, as Harbor's do, behaves as if it had these values. */
export const lenientSettings = {
  prevent_vul_strict_coverage: "false",
  prevent_vul_unrated: "allow",
};

/** Writes out the meaning of such a policy. Returns `metadata` itself if it lacks nothing. */
export function withLenientSettings(metadata: Metadata): Metadata {
  const missing = Object.entries(lenientSettings).filter(([key]) => !metadata[key]);
  if (missing.length === 0 || !projectSetting(metadata, "prevent_vul")) return metadata;
  return { ...metadata, ...Object.fromEntries(missing) };
}

/** Returns the value that a project has, whether it is stored or not. */
export function projectSetting<Key extends ProjectSettingKey>(
  metadata: Metadata | undefined,
  key: Key,
): ProjectSettingValue<Key>;
export function projectSetting(metadata: Metadata | undefined, key: ProjectSettingKey): unknown {
  const row: Row = projectSettings[key];
  const text = metadata?.[key];
  if (!text) return row.default;
  if (row.type === "boolean") return text === "true";
  return typeof row.default === "number" ? Number(text) : text;
}
