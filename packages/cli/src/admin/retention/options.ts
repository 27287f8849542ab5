// The options that describe a retention rule.

import { separatorProblem } from "@sampan/env/parse";
import {
  type ApiRetentionRule,
  encodeRetentionRule,
  type RetentionSelection,
  type RetentionTemplate,
  type RetentionVersions,
  readsVersions,
  retentionVersions,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { invalidValue, rejectUnused } from "../../input.ts";
import { patternOf } from "../client/patterns.ts";
import { parseWholeUnits } from "../client/times.ts";
import { append, type VerbOption } from "../client/verb.ts";

export interface RuleOptions {
  readonly lastPushed?: number;
  readonly lastPulled?: number;
  readonly lastActive?: number;
  readonly lastVersions?: number;
  readonly pushedWithin?: number;
  readonly pulledWithin?: number;
  readonly always?: boolean;
  readonly repository?: string;
  readonly excludeRepository?: string;
  readonly tag?: string;
  readonly excludeTag?: string;
  readonly untagged?: boolean;
  readonly label?: readonly string[];
  readonly excludeLabel?: readonly string[];
  readonly expiry?: boolean;
  readonly versions?: RetentionVersions;
}

const count = (flag: string, means: string) => ({ flags: `${flag} <N>`, means, parse: parseCount });
const days = (flag: string, means: string) => ({
  flags: `${flag} <DAYS>`,
  means,
  parse: (text: string) => parseWholeUnits(text, "d"),
});
const pattern = (flag: string, means: string) => ({
  flags: `${flag} <PATTERN>`,
  means,
  parse: parsePattern,
});
const label = (flag: string, means: string) => ({
  flags: `${flag} <NAME>`,
  means,
  parse: append,
  repeatable: true,
});

export const ruleOptions: readonly VerbOption[] = [
  count("--last-pushed", "retain the N most recently pushed"),
  count("--last-pulled", "retain the N most recently pulled"),
  count("--last-active", "retain the N most recently pushed or pulled"),
  count("--last-versions", "retain the N highest versions"),
  days("--pushed-within", "retain those pushed in this period, such as 30d"),
  days("--pulled-within", "retain those pulled in this period"),
  { flags: "--always", means: "retain all that match" },
  pattern("--repository", "repositories, without the project (default: **)"),
  pattern("--exclude-repository", "all repositories except these"),
  pattern("--tag", "tags, such as 'v*' (default: **)"),
  pattern("--exclude-tag", "all tags except these"),
  { flags: "--untagged", means: "count and retain untagged artifacts too" },
  label("--label", "only artifacts with this label; repeat to require several"),
  label("--exclude-label", "not artifacts with this label; repeat for those that have all"),
  { flags: "--expiry", means: "retain an artifact that has an expiry until then, and no longer" },
  {
    flags: "--versions <READING>",
    means: "loose (the default) reads 1.0, v2 and 2027.01.0 as versions; strict only X.Y.Z",
    parse: parseVersions,
  },
];

function parseVersions(text: string): RetentionVersions {
  const reading = retentionVersions.find((each) => each === text.trim().toLowerCase());
  if (reading !== undefined) return reading;
  throw invalidValue(text, "is not a reading of versions", "loose or strict");
}

function parseCount(text: string): number {
  if (/^\s*\d{1,9}\s*$/.test(text)) return Number(text);
  throw invalidValue(text, separatorProblem(text) ?? "is not a whole number", "a count such as 10");
}

/** An unset shell variable must not turn into a rule for every repository or tag. */
function parsePattern(text: string): string {
  if (text.trim() !== "") return patternOf(text);
  throw invalidValue(text, "is empty", "a pattern such as 'v*' or '**'");
}

export function ruleOf(options: RuleOptions): ApiRetentionRule {
  const amounts: [RetentionTemplate, number | undefined][] = [
    ["latestPushedK", options.lastPushed],
    ["latestPulledN", options.lastPulled],
    ["latestActiveK", options.lastActive],
    ["latestVersionK", options.lastVersions],
    ["nDaysSinceLastPush", options.pushedWithin],
    ["nDaysSinceLastPull", options.pulledWithin],
    ["always", options.always ? 0 : undefined],
  ];
  const [chosen, another] = amounts.filter(([, amount]) => amount !== undefined);
  if (chosen === undefined || another !== undefined) {
    throw new CommandFailure(
      "a rule needs exactly one of --last-pushed, --last-pulled, --last-active, " +
        "--last-versions, --pushed-within, --pulled-within and --always",
      2,
    );
  }
  const settings = {
    template: chosen[0],
    amount: chosen[1] ?? 0,
    repositories: selectionsOf(options.repository, options.excludeRepository),
    tags: selectionsOf(options.tag, options.excludeTag),
    untagged: options.untagged === true,
    labels: options.label,
    excludeLabels: options.excludeLabel,
    expiry: options.expiry,
  };
  if (readsVersions(settings)) {
    return encodeRetentionRule({ ...settings, versions: options.versions ?? "loose" });
  }
  rejectUnused({ "--versions": options.versions }, "without --last-versions or a semver: pattern");
  return encodeRetentionRule(settings);
}

function selectionsOf(matching?: string, except?: string): RetentionSelection[] {
  const matched = { pattern: matching ?? "**", excludes: false };
  if (except === undefined) return [matched];
  const excluded = { pattern: except, excludes: true };
  return matching === undefined ? [excluded] : [matched, excluded];
}

export function parseUnit(text: string): "artifact" | "tag" {
  const unit = text.trim().toLowerCase().replace(/s$/, "");
  if (unit === "artifact" || unit === "tag") return unit;
  throw invalidValue(text, "is not a unit", "artifacts or tags");
}
