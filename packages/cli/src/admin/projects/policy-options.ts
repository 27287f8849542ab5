// The flags for scan settings and pull policies, of one project or of all.

import { invalidValue } from "../../input.ts";
import { parseWholeUnits } from "../client/times.ts";
import type { VerbOption } from "../client/verb.ts";
import { normalizeSeverity, parseUnrated } from "../scanning/severity.ts";

/** Each switch has the flags `--NAME` and `--no-NAME`, and sets one key of the project's metadata. */
export const switches = [
  { name: "auto-scan", key: "auto_scan", means: "scan each image when it is pushed" },
  { name: "auto-sbom", key: "auto_sbom_generation", means: "generate an SBOM for each image" },
  { name: "block", key: "prevent_vul", means: "deny pulls of vulnerable and unscanned images" },
  {
    name: "audit-only",
    key: "prevent_vul_audit_only",
    means: "log the pulls that --block would deny, and serve them",
  },
  {
    name: "fixable-only",
    key: "prevent_vul_fixable_only",
    means: "block only findings that have a fixed version",
  },
  {
    name: "kernel-headers",
    key: "prevent_vul_kernel_headers",
    means: "also block the kernel's vulnerabilities in packages of its headers",
  },
  { name: "vex", key: "prevent_vul_vex", means: "apply the project's VEX documents" },
  {
    name: "allow-not-covered",
    key: "prevent_vul_allow_not_covered",
    means: "allow images that the advisory feed does not cover",
  },
  {
    name: "strict-coverage",
    key: "prevent_vul_strict_coverage",
    means: "deny images for every gap in the scan, such as an end-of-life release",
  },
  {
    name: "system-allowlist",
    key: "reuse_sys_cve_allowlist",
    means: "use the system's CVE allowlist instead of the project's",
  },
  {
    name: "require-cosign",
    key: "enable_content_trust_cosign",
    means: "deny pulls of images without a trusted cosign signature",
  },
  {
    name: "require-notation",
    key: "enable_content_trust",
    means: "deny pulls of images without a trusted notation signature",
  },
  {
    name: "signatures-audit-only",
    key: "content_trust_audit_only",
    means: "log pulls that lack a required signature instead of denying them",
  },
] as const;

const severities = ["none", "low", "medium", "high", "critical"];

const valueOptions: readonly VerbOption[] = [
  {
    flags: "--severity <LEVEL>",
    means: "lowest severity that blocks: low, medium, high, critical, or none for any finding",
    parse(text) {
      const severity = normalizeSeverity(text);
      if (severities.includes(severity)) return severity;
      throw invalidValue(text, "is not a severity", `one of ${severities.join(", ")}`);
    },
  },
  {
    flags: "--unrated <CHOICE>",
    means: "what findings without a severity rating do: auto, block or allow",
    parse: parseUnrated,
  },
  {
    flags: "--grace <DURATION>",
    means: "time after an advisory's publication before it blocks, such as 7d; 0 for none",
    parse: (text) => (/^\s*0[hd]?\s*$/.test(text) ? 0 : parseWholeUnits(text, "h", "d")),
  },
];

export const policyOptions: readonly VerbOption[] = [
  ...valueOptions,
  ...switches.flatMap(({ name, means }) => [
    { flags: `--${name}`, means },
    { flags: `--no-${name}`, means: `turn off --${name}` },
  ]),
];

export type PolicyOptions = Readonly<Record<string, unknown>>;

export function metadataOf(options: PolicyOptions): Record<string, string> {
  const camelCase = (name: string) =>
    name.replace(/-(.)/g, (_, first: string) => first.toUpperCase());
  const entries = [
    ...switches.map(({ name, key }) => [key, options[camelCase(name)]] as const),
    ["severity", options["severity"]],
    ["prevent_vul_unrated", options["unrated"]],
    ["prevent_vul_grace_hours", options["grace"]],
  ] as const;
  return Object.fromEntries(
    entries.flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]])),
  );
}

export function formatHours(hours: number): string {
  return hours % 24 === 0 ? `${hours / 24}d` : `${hours}h`;
}

/** Returns the flags that give this metadata, such as `--block --severity high`. */
export function flagsOf(metadata: Readonly<Record<string, string>> = {}): string {
  const { severity, prevent_vul_unrated: unrated, prevent_vul_grace_hours: hours } = metadata;
  const flags = [
    ...switches.map(
      ({ name, key }) => metadata[key] && `--${metadata[key] === "true" ? "" : "no-"}${name}`,
    ),
    severity && `--severity ${severity}`,
    unrated && `--unrated ${unrated}`,
    hours && `--grace ${formatHours(Number(hours))}`,
  ];
  return flags.filter(Boolean).join(" ");
}
