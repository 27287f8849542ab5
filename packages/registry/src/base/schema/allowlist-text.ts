// Reads an allowlist from text: a `.trivyignore`, a `.trivyignore.yaml` or ids as people type them.
// The command line and the portal share this. An entry never exempts more than it does in the file: a
// restriction that an allowlist cannot hold is a problem.

import { parseTime } from "@sampan/env/parse/time";
import type { ApiAllowlistChange } from "./allowlist.ts";
import { type ApiCveAllowlist, allowlistReasonCharsMax } from "./project.ts";

export interface AllowlistEntry {
  readonly id: string;
  /** Seconds since the epoch, or null if only the list's own expiry applies. */
  readonly expiresS: number | null;
  readonly reason?: string;
}

export interface AllowlistProblem {
  /** Counted from 1. */
  readonly line: number;
  readonly code:
    | "invalid-id"
    | "several-ids"
    | "invalid-expiry"
    | "restricted"
    | "unknown-field"
    | "invalid-yaml"
    | "too-long";
  /** The part of the line that is at fault. */
  readonly text: string;
}

export interface AllowlistText {
  readonly entries: AllowlistEntry[];
  /** The ids of Trivy's checks for misconfigurations, secrets and licences. */
  readonly skipped: string[];
  /** The entries must not be used unless this is empty. */
  readonly problems: AllowlistProblem[];
}

export interface AllowlistTextOptions {
  /** Reads every id of a line. Trivy reads only the first, so a file must not have more. */
  readonly allowsLists?: boolean;
  /** Ids that are accepted in any form, because another client has already stored them. */
  readonly stored?: readonly string[];
}

export const allowlistEntriesMax = 1_000;
export const allowlistTextCharsMax = 512 * 1024;

const otherSections = ["misconfigurations", "secrets", "licenses"];
const expiryField = /(?<![\w-])exp[:：]\s*(\S*)/gi;

export async function parseAllowlistText(
  input: string,
  options: AllowlistTextOptions = {},
): Promise<AllowlistText> {
  const read: AllowlistText = { entries: [], skipped: [], problems: [] };
  if (input.length > allowlistTextCharsMax) {
    return { ...read, problems: [{ line: 1, code: "too-long", text: "" }] };
  }
  const text = input
    .replace(/\p{Cf}/gu, "")
    .replace(/\r\n?/g, "\n")
    .replaceAll("\u00a0", " ");
  if (/^[ \t]*(?:---|\{|["']?[a-z]+["']?[ \t]*:(?:\s|$))/im.test(text)) await readYaml(text, read);
  else
    for (const [index, line] of text.split("\n").entries())
      readLine(line, index + 1, options, read);

  // As in Trivy, a repeated id is exempt while any of its entries is in force.
  const byId = new Map<string, AllowlistEntry>();
  const endOf = (entry: AllowlistEntry) => entry.expiresS ?? Number.POSITIVE_INFINITY;
  for (const entry of read.entries) {
    const other = byId.get(entry.id.toUpperCase());
    if (other === undefined || endOf(entry) > endOf(other)) byId.set(entry.id.toUpperCase(), entry);
  }
  return { ...read, entries: [...byId.values()] };
}

export function allowlistEntriesOf(list: ApiCveAllowlist): AllowlistEntry[] {
  const reasons = new Map(list.reasons?.map((item) => [item.cve_id, { reason: item.reason }]));
  return [
    ...(list.items ?? []).map((item) => ({ id: item.cve_id, expiresS: null })),
    ...(list.expiring_items ?? []).map((item) => ({ id: item.cve_id, expiresS: item.expires_at })),
  ].map((entry) => ({ ...entry, ...reasons.get(entry.id) }));
}

export function allowlistItemsOf(entries: readonly AllowlistEntry[]): ApiCveAllowlist {
  const items = entries.flatMap(({ id, expiresS }) => (expiresS === null ? [{ cve_id: id }] : []));
  const expiring = entries.flatMap(({ id, expiresS }) =>
    expiresS === null ? [] : [{ cve_id: id, expires_at: expiresS }],
  );
  const reasons = entries.flatMap(({ id, reason }) => (reason ? [{ cve_id: id, reason }] : []));
  return {
    items,
    ...(expiring.length > 0 && { expiring_items: expiring }),
    ...(reasons.length > 0 && { reasons }),
  };
}

/** Returns only what differs. An entry of `after` without a reason keeps the one that it has. */
export function allowlistChangeOf(
  before: readonly AllowlistEntry[],
  after: readonly AllowlistEntry[],
): ApiAllowlistChange {
  const rest = new Map(before.map((entry) => [entry.id.toUpperCase(), entry]));
  const add = after.flatMap(({ id, expiresS, reason }) => {
    const stored = rest.get(id.toUpperCase());
    rest.delete(id.toUpperCase());
    const hasNewReason = reason !== undefined && reason !== stored?.reason;
    if (stored?.expiresS === expiresS && !hasNewReason) return [];
    return [{ cve_id: id, expires_at: expiresS, ...(hasNewReason && { reason }) }];
  });
  return { add, remove: [...rest.values()].map(({ id }) => id) };
}

/** Returns the entry as a line of a `.trivyignore`. */
export function allowlistLine({ id, expiresS }: AllowlistEntry): string {
  if (expiresS === null) return id;
  return `${id} exp:${new Date(expiresS * 1000).toISOString().replace(/T00:00:00\.000Z$|\.000/, "")}`;
}

function readLine(
  content: string,
  line: number,
  options: AllowlistTextOptions,
  read: AllowlistText,
): void {
  const fail = (code: AllowlistProblem["code"], text: string): void => {
    read.problems.push({ line, code, text: text.trim().slice(0, 80) });
  };
  const [code = ""] = content.replace(/[\p{Pd}\u2212]/gu, "-").split("#", 1);
  const words = code
    .replace(expiryField, " ")
    .split(/[\s,;，；、]+/)
    .filter((word) => word !== "");
  // Trivy also reads an expiry after a comment sign.
  const dates = [...content.matchAll(expiryField)].map(([, date = ""]) => date);
  const [first, ...rest] = words;
  if (first === undefined) {
    if (code.trim() !== "" && dates.length > 0) fail("invalid-id", code);
    return;
  }
  const isId = (word: string) => options.stored?.includes(word) || isVulnerabilityId(word);
  if (!isId(first)) {
    if (!isOtherCheck(first)) fail("invalid-id", first);
    else if (rest.some(isId)) fail("several-ids", code);
    else read.skipped.push(first);
    return;
  }
  // Other words are a remark, unless they look like an id or an expiry that was mistyped.
  const remark = rest.filter((word) => !isId(word));
  const expiresS = dates[0] === undefined ? null : expirySeconds(dates[0]);
  const isMistyped = remark.some((word) =>
    /^exp(?:ir|\W|$)|\d[-/.]\d\d?[-/.]\d{4}|\d{4}[-/.]\d\d?[-/.]\d/i.test(word),
  );
  const ids = words.filter(isId);
  const stray = remark.find((word) => ids.length > 1 || /^(?:cve|ghsa)-/i.test(word));
  if (expiresS === undefined || dates.length > 1 || isMistyped) fail("invalid-expiry", content);
  else if (ids.length > 1 && !options.allowsLists) fail("several-ids", code);
  else if (stray !== undefined) fail("invalid-id", stray);
  else for (const id of ids) read.entries.push({ id: spelled(id), expiresS });
}

async function readYaml(text: string, read: AllowlistText): Promise<void> {
  const { parseYaml } = await import("@sampan/env/parse/yaml");
  const fail = (line: number, code: AllowlistProblem["code"], text: string): void => {
    read.problems.push({ line, code, text: text.slice(0, 80) });
  };
  const parsed = parseYaml(text);
  if (!parsed.ok) return fail(parsed.error.line, "invalid-yaml", parsed.error.message);
  const { value: sections, lineOf } = parsed.value;
  if (sections === null) return;
  if (typeof sections !== "object" || Array.isArray(sections))
    return fail(lineOf([]), "invalid-yaml", "vulnerabilities:");

  for (const [section, items] of Object.entries(sections)) {
    if (section !== "vulnerabilities" && !otherSections.includes(section)) {
      fail(lineOf([section]), "unknown-field", section);
    } else if (Array.isArray(items)) {
      for (const [index, item] of items.entries()) {
        const entry: Record<string, unknown> =
          typeof item === "object" ? { ...item } : { id: item };
        if (section !== "vulnerabilities") read.skipped.push(textOf(entry["id"]));
        else {
          const result = yamlEntryOf(entry);
          if ("code" in result) fail(lineOf([section, index]), result.code, result.text);
          else read.entries.push(result);
        }
      }
    } else if (items !== null) fail(lineOf([section]), "invalid-yaml", `${section}: - id:`);
  }
}

function yamlEntryOf(
  fields: Readonly<Record<string, unknown>>,
): AllowlistEntry | Omit<AllowlistProblem, "line"> {
  const { id: given, expired_at: date, statement, paths, purls, ...others } = fields;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return { code: "unknown-field", text: unknown };
  const id = textOf(given).replace(/[\p{Pd}\u2212]/gu, "-");
  if (!isVulnerabilityId(id)) return { code: "invalid-id", text: id };
  const isSet = (list: unknown) => (Array.isArray(list) ? list.length > 0 : Boolean(list));
  if (isSet(paths) || isSet(purls)) return { code: "restricted", text: id };
  const expiresS = date === undefined || date === null ? null : expirySeconds(textOf(date));
  if (expiresS === undefined) return { code: "invalid-expiry", text: textOf(date) };
  const reason = [...textOf(statement ?? "")].slice(0, allowlistReasonCharsMax).join("");
  return { id: spelled(id), expiresS, ...(reason !== "" && { reason }) };
}

function textOf(value: unknown): string {
  return typeof value === "object" || value === undefined ? "" : String(value).trim();
}

/** Accepts the ids of any database, such as `GHSA-jfh8-c2jp-5v3q` and `RHSA-2024:1234`. */
function isVulnerabilityId(id: string): boolean {
  if (id.length > 64) return false;
  if (/^cve/i.test(id)) return /^cve-\d{4}-\d+$/i.test(id);
  if (/^avd-|^(?:ds|ksv|kcv|aws|azu|gcp)-\d+$/i.test(id)) return false;
  return /^[a-z]+(?:-\w{4}){3}$/i.test(id) || /^[a-z]\w*-(?=.*\d{3}|eco-\d)[\w:.-]+$/i.test(id);
}

/** Recognises `AVD-DS-0002`, `KSV001`, `aws-access-key-id`, `GPL-3.0` and `MIT`. */
function isOtherCheck(id: string): boolean {
  return !/^(?:cve|ghsa)/i.test(id) && /^(?:[A-Z]{2,}\d*|[A-Za-z]\w*-[\w.+-]+)$/.test(id);
}

function spelled(id: string): string {
  return /^cve-/i.test(id) ? id.toUpperCase() : id;
}

/** Returns undefined for an invalid date. As in Trivy, a day means its start in UTC. */
function expirySeconds(text: string): number | undefined {
  const time = parseTime(text.replace(/[\p{Pd}\u2212]/gu, "-"));
  return time.ok ? Math.max(0, Math.floor(time.value.ms / 1000)) : undefined;
}
