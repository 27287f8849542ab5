// Builds the placement rules of `sampan kv rule set` from its flags or from a file.

import { errorMessage } from "@sampan/env";
import { decodeText, parseJson } from "@sampan/env/parse";
import type { KeyRange, KvClient } from "@sampan/kv/client";
import type { KeyMode, RuleJson } from "@sampan/kv/core";
import { CommandFailure } from "../failure.ts";
import { numberOf, readSmallFile, rejectUnused } from "../input.ts";
import type { Terminal } from "../terminal.ts";
import {
  flaggedMode,
  type KeyOptions,
  keyModeOf,
  needsKindFlag,
  tikvKeyMode,
  withClient,
  wrongKindFlag,
} from "./cluster.ts";
import { parseKey } from "./text.ts";

export interface RuleFlags extends KeyOptions {
  readonly file?: string;
  readonly role?: string;
  readonly count?: string;
  readonly site?: readonly string[];
  readonly label?: readonly string[];
  readonly spread?: string;
  readonly isolate?: string;
  readonly prefix?: string;
  readonly start?: string;
  readonly end?: string;
  readonly index?: string;
  readonly override?: boolean;
}

/** A name is `ID`, in the group of the default rule, or `GROUP/ID`. */
export function parseRuleName(name: string): Pick<RuleJson, "group_id" | "id"> {
  const [, group = "pd", id] = /^(?:([^/]+)\/)?([^/]+)$/.exec(name.trim()) ?? [];
  if (id !== undefined) return { group_id: group, id };
  throw new CommandFailure(`invalid rule name "${name}": expected ID or GROUP/ID`, 2);
}

/** Reads one rule or a list of rules, as `kv rule list --json` and pd-ctl write them. */
export async function rulesFromFile(path: string, flags: RuleFlags): Promise<readonly RuleJson[]> {
  const { caFile, clientCertificate, clientKey, file, json, pd, ...others } = flags;
  const unused = Object.entries(others).map(([name, value]) => [`--${name}`, value]);
  rejectUnused(Object.fromEntries(unused), "with --file");
  let parsed: unknown;
  try {
    const text = decodeText(await readSmallFile(path));
    if (!text.ok) throw new Error(`it ${text.error}`);
    parsed = parseRules(text.value);
  } catch (error) {
    throw new CommandFailure(`cannot read rules from ${path}: ${errorMessage(error)}`, 2);
  }
  const items = Array.isArray(parsed) ? parsed : [parsed];
  if (items.length === 0) throw new CommandFailure(`${path} contains no rules`, 2);
  return await Promise.all(items.map((item) => checked(item, `${path}: `)));
}

/** Trims names as `parseRuleName` does: `kv rule delete` could not name the rule otherwise. */
function parseRules(text: string): unknown {
  if (text.trim() === "") return [];
  const parsed = parseJson(text, (key, value) =>
    (key === "group_id" || key === "id") && typeof value === "string" ? value.trim() : value,
  );
  if (parsed.ok) return parsed.value;
  throw new Error(`it ${parsed.error}`);
}

export async function ruleFromFlags(
  terminal: Terminal,
  name: string,
  flags: RuleFlags,
): Promise<RuleJson> {
  const { defaultLocationLabels } = await import("@sampan/kv/core");
  const role = flags.role?.trim().toLowerCase() ?? "voter";
  if (flags.count === undefined && role === "voter") {
    if (/\.json$/i.test(name)) {
      throw new CommandFailure(`to read rules from ${name}, pass it with --file`, 2);
    }
    throw new CommandFailure("specify the number of voters with --count, or another --role", 2);
  }
  const sites = flags.site === undefined ? [] : [`zone=${flags.site.join(",")}`];
  const rule = await checked({
    ...parseRuleName(name),
    // An overriding rule sorts after the plain ones, whatever their names are.
    index: numberOf(flags.index ?? (flags.override ? "1" : "0"), "--index"),
    override: flags.override,
    role,
    count: numberOf(flags.count ?? "1", "--count"),
    label_constraints: [...sites, ...(flags.label ?? [])].map(parseConstraint),
    location_labels: flags.spread === undefined ? defaultLocationLabels : listOf(flags.spread),
    isolation_level: flags.isolate?.trim(),
  });
  return { ...rule, ...(await boundsOf(terminal, flags)) };
}

async function checked(json: unknown, source = ""): Promise<RuleJson> {
  const { parseRule, ruleToJson } = await import("@sampan/kv/core");
  const rule = parseRule(json);
  if (!rule.ok) throw new CommandFailure(`${source}${rule.error}`, 2);
  return ruleToJson(rule.value);
}

function listOf(text: string): readonly string[] {
  return text.split(",").flatMap((item) => item.trim() || []);
}

/** Parses the forms of a Kubernetes label selector: `k=a,b`, `k!=a,b`, `k` and `!k`. */
function parseConstraint(text: string): object {
  const [, not, key, sign, values = ""] =
    /^(!?)([^\s!=]+)\s*(?:(!?=)([^=]*))?$/.exec(text.trim()) ?? [];
  if (key !== undefined && sign === undefined) return { key, op: not ? "notExists" : "exists" };
  if (key !== undefined && !not && listOf(values).length > 0) {
    return { key, op: sign === "=" ? "in" : "notIn", values: listOf(values) };
  }
  const forms = "NAME=VALUE,…, NAME!=VALUE,…, NAME or !NAME";
  throw new CommandFailure(`invalid label condition "${text}": expected ${forms}`, 2);
}

async function boundsOf(
  terminal: Terminal,
  flags: RuleFlags,
): Promise<Pick<RuleJson, "start_key" | "end_key">> {
  const range = rangeOf(flags);
  if (range === null && flags.keyspace === undefined) return { start_key: "", end_key: "" };
  const { start, end } = await withClient(terminal, flags, async (client) => {
    return client.regions(await modeOf(client, flags)).regionKeys(range ?? {});
  });
  return { start_key: start.toString("hex"), end_key: end?.toString("hex") ?? "" };
}

function rangeOf({ end, hex = false, prefix, start }: RuleFlags): KeyRange | null {
  if (prefix !== undefined) {
    rejectUnused({ "--start": start, "--end": end }, "with --prefix");
    return { prefix: parseKey(prefix, { hex }) };
  }
  if (start === undefined && end === undefined) return null;
  const first = start === undefined ? Buffer.alloc(0) : parseKey(start, { hex });
  if (end === undefined) return { start: first };
  const last = parseKey(end, { hex });
  if (first.compare(last) >= 0) throw new CommandFailure("--end must come after --start", 2);
  return { start: first, end: last };
}

/** Never guesses: a rule in the wrong encoding covers other keys, or none. */
async function modeOf(client: KvClient, flags: RuleFlags): Promise<KeyMode> {
  const given = flaggedMode(flags);
  const kinds = await client.keyKinds();
  if (kinds?.isMixed) return given ?? kinds.mode;
  const found = flags.keyspace === undefined ? await client.searchKeyKinds() : null;
  if (found !== null) return tikvKeyMode(found, given);
  const stored = flags.keyspace === undefined ? await storedMode(client) : null;
  if (given !== null && stored !== null && given !== stored) throw wrongKindFlag(stored);
  const mode = given ?? stored;
  if (mode !== null) return mode;
  throw needsKindFlag(
    flags.keyspace === undefined ? "the cluster is empty" : "a keyspace can hold both",
  );
}

async function storedMode(client: KvClient): Promise<KeyMode | null> {
  if ((await keyModeOf(client, {})) === "transactional") return "transactional";
  for await (const _ of client.raw.scan({}, { pageEntries: 1 })) return "raw";
  return null;
}
