// The options of `sampan replication create` and `update`, and the policy that they describe.

import { parseSize } from "@sampan/env/parse";
import type { ApiReplicationPolicyRequest } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { expectParsed, invalidValue, rejectUnused } from "../../input.ts";
import { patternOf } from "../client/patterns.ts";
import { parseSchedule } from "../client/recurring.ts";
import { append, type VerbOption } from "../client/verb.ts";

type PolicyRequest = ApiReplicationPolicyRequest;
type Trigger = NonNullable<PolicyRequest["trigger"]>;
type Filter = NonNullable<PolicyRequest["filters"]>[number];

export interface PolicyOptions {
  readonly to?: string;
  readonly from?: string;
  readonly trigger?: Trigger;
  readonly repository?: string;
  readonly tag?: string;
  readonly excludeTag?: string;
  readonly label?: readonly string[];
  readonly excludeLabel?: readonly string[];
  readonly platform?: readonly string[];
  readonly resource?: string;
  readonly namespace?: string;
  readonly flatten?: number;
  readonly deletion?: boolean;
  readonly override?: boolean;
  /** KiB per second. */
  readonly rateLimit?: number;
  readonly chunked?: boolean;
  readonly singleActive?: boolean;
  readonly description?: string;
  readonly enable?: boolean;
  readonly disable?: boolean;
}

export const policyOptions: readonly VerbOption[] = [
  { flags: "--to <REGISTRY>", means: "push to this registry endpoint (name or ID)" },
  { flags: "--from <REGISTRY>", means: "pull from this registry endpoint (name or ID)" },
  {
    flags: "--trigger <WHEN>",
    means: "manual, event, hourly, daily, weekly, or a cron expression in UTC",
    parse: parseTrigger,
  },
  {
    flags: "--repository <PATTERN>",
    means: "only these repositories, such as 'team/**'",
    parse: patternOf,
  },
  {
    flags: "--tag <PATTERN>",
    means: "only these tags, such as 'v*' or '{stable,latest}'",
    parse: patternOf,
  },
  { flags: "--exclude-tag <PATTERN>", means: "skip these tags", parse: patternOf },
  {
    flags: "--label <NAME>",
    means: "only artifacts with this label; repeat to require several",
    parse: append,
    repeatable: true,
  },
  {
    flags: "--exclude-label <NAME>",
    means: "skip artifacts with this label; repeat to skip those that have all",
    parse: append,
    repeatable: true,
  },
  {
    flags: "--platform <OS/ARCH>",
    means: "only these platforms, such as linux/amd64; changes the digest of an index",
    parse: append,
    repeatable: true,
  },
  { flags: "--resource <TYPE>", means: "image, model, or artifact for every type" },
  { flags: "--namespace <NAME>", means: "destination project or path; default: the source's" },
  {
    flags: "--flatten <LEVELS>",
    means: "path levels that --namespace replaces: a number, none or all; default: 1",
    parse: parseFlatten,
  },
  { flags: "--deletion", means: "also replicate deletions; needs --trigger event" },
  { flags: "--no-deletion", means: "do not replicate deletions (default)" },
  { flags: "--override", means: "replace tags that differ at the destination (default)" },
  { flags: "--no-override", means: "leave existing tags at the destination unchanged" },
  {
    flags: "--rate-limit <RATE>",
    means: "bandwidth limit, such as 10MiB/s, 100Mbit/s or unlimited",
    parse: parseSpeed,
  },
  { flags: "--chunked", means: "upload blobs in chunks" },
  { flags: "--no-chunked", means: "turn off --chunked (default)" },
  { flags: "--single-active", means: "skip an execution while an earlier one is running" },
  { flags: "--no-single-active", means: "turn off --single-active (default)" },
  { flags: "--description <TEXT>", means: "description of the policy" },
  { flags: "--disable", means: "disable the policy" },
];

/** The server validates a cron expression. */
export function parseTrigger(text: string): Trigger {
  const word = text.trim().toLowerCase();
  if (/^(manual|never|none)$/.test(word)) return { type: "manual" };
  if (/^(events?|event[-_ ]based)$/.test(word)) return { type: "event_based" };
  const { type, cron = "" } = parseSchedule(text);
  if (type === "Custom" && !/^@|\s/.test(word)) {
    const expected = "manual, event, hourly, daily, weekly, or cron such as '30 2 * * *'";
    throw invalidValue(text, "is not a trigger", expected);
  }
  return { type: "scheduled", trigger_settings: { cron } };
}

function parseFlatten(text: string): number {
  const word = text.trim().toLowerCase();
  if (word === "all" || word === "-1") return -1;
  if (word === "none") return 0;
  if (/^\d+$/.test(word)) return Number(word);
  throw invalidValue(text, "is not a number of levels", "a number, none or all");
}

/** Returns KiB per second, the unit of Harbor's API. 0 means no limit. */
export function parseSpeed(text: string): number {
  if (/^(unlimited|none|0|-1)$/i.test(text.trim())) return 0;
  const expected = "a rate such as 10MiB/s or 100Mbit/s, or unlimited";
  // `Mbit/s`, `Mbps` and `Mb/s` count bits. `MB/s`, `MBps` and `mb/s` count bytes.
  const isBits = /bit/i.test(text) || /bps|[KMG]b\b/.test(text);
  const size = text.replace(/\s*(\/\s*s(ec)?|ps)\s*$/i, "").replace(/bits?\s*$/i, "B");
  const bytes = expectParsed(text, parseSize(size), expected) / (isBits ? 8 : 1);
  if (bytes < 1000) throw invalidValue(text, "is less than 1 KiB/s", expected);
  return Math.round(bytes / 1024);
}

/** Returns `before` with the given options applied. The caller resolves --to and --from. */
export function applyOptions(before: PolicyRequest, options: PolicyOptions): PolicyRequest {
  if (options.enable === true) rejectUnused({ "--disable": options.disable }, "with --enable");
  const namespace = options.namespace ?? before.dest_namespace ?? "";
  if (namespace === "") rejectUnused({ "--flatten": options.flatten }, "without --namespace");
  const levels = before.dest_namespace ? (before.dest_namespace_replace_count ?? -1) : 1;
  const deletion = options.deletion ?? before.deletion ?? false;
  return {
    ...before,
    description: options.description ?? before.description ?? "",
    trigger: options.trigger ?? before.trigger ?? { type: "manual" },
    filters: applyFilters(before.filters ?? [], options),
    ...(options.platform && {
      platforms: options.platform.flatMap((list) => list.match(/[^\s,]+/g) ?? []),
    }),
    dest_namespace: namespace,
    dest_namespace_replace_count: options.flatten ?? levels,
    deletion,
    replicate_deletion: deletion,
    override: options.override ?? before.override ?? false,
    enabled: options.disable === true ? false : (options.enable ?? before.enabled ?? false),
    speed: options.rateLimit ?? before.speed ?? 0,
    copy_by_chunk: options.chunked ?? before.copy_by_chunk ?? false,
    single_active_replication: options.singleActive ?? before.single_active_replication ?? false,
  };
}

/** Each option replaces the filters of its kind. An empty value removes them. */
function applyFilters(before: readonly Filter[], options: PolicyOptions): Filter[] {
  const kinds = [
    { type: "name", value: options.repository },
    { type: "tag", decoration: "matches", value: options.tag },
    { type: "tag", decoration: "excludes", value: options.excludeTag },
    { type: "label", decoration: "matches", value: options.label?.filter(Boolean) },
    { type: "label", decoration: "excludes", value: options.excludeLabel?.filter(Boolean) },
    { type: "resource", value: options.resource },
  ];
  const given = kinds.filter(({ value }) => value !== undefined);
  const kindOf = ({ type, decoration }: Filter) => `${type} ${decoration || "matches"}`;
  const replaced = new Set(given.map(kindOf));
  return [
    ...before.filter((filter) => !replaced.has(kindOf(filter))),
    ...given.filter(({ value }) => value?.length !== 0),
  ];
}

/** Returns the registry endpoint that --to or --from names, or null if neither was given. */
export function remoteOf(options: PolicyOptions): { registry: string; isPush: boolean } | null {
  const { to, from } = options;
  if (to !== undefined && from !== undefined) {
    throw new CommandFailure("pass either --to or --from; the other side is this server", 2);
  }
  const registry = to ?? from;
  return registry === undefined ? null : { registry, isPush: to !== undefined };
}
