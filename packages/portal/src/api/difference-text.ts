// Describes the differences between two versions of a record, in the user's language.

import { createFormats } from "../i18n/format.ts";
import type { ChangedValue } from "./client.ts";
import { type Difference, isEmpty } from "./differences.ts";
import { fieldLabel, recordText } from "./messages.ts";

/** A longer value is truncated. */
const valueCharsMax = 200;
/** A truncated value starts this far before its first difference. */
const contextChars = 30;

/** These only group other fields. */
const unnamedFields: ReadonlySet<string | number> = new Set([
  "credential",
  "extra_attrs",
  "extras",
  "hard",
  "metadata",
  "parameters",
  "params",
  "scope_selectors",
  "settings",
  "trigger_setting",
  "trigger_settings",
]);

const sizeFields: ReadonlySet<string | number> = new Set([
  "proxy_cache_size_limit",
  "storage",
  "storage_per_project",
]);

/** Every item has these, and they tell the user nothing. */
const constantFields = /^(?:id|priority|kind|action|template|backlog|\w+_time)$/;

/** Returns the page's own name for a field, if it has one. */
export type LabelOf = (field: string) => string | undefined;

export function describeDifference(difference: Difference, labelOf?: LabelOf): ChangedValue {
  const { path, isItems } = difference;
  const names = path
    .filter((part) => !unnamedFields.has(part))
    .map((part) => (typeof part === "number" ? `#${part}` : (labelOf?.(part) ?? fieldLabel(part))));
  const label = [...new Set(names)].join(" › ").replaceAll(" › #", " ") || fieldLabel("items");
  const toText = sizeFields.has(path.at(-1) ?? "") ? sizeText : textOf;
  const [before, after] = [toText(difference.before), toText(difference.after)];
  if (isItems) {
    const parts = [
      !isEmpty(difference.before) && recordText("removed", { items: shorten(before) }),
      !isEmpty(difference.after) && recordText("added", { items: shorten(after) }),
    ];
    return { label, text: parts.filter(Boolean).join("; ") };
  }
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  return { label, text: `${shorten(before, same)} → ${shorten(after, same)}` };
}

function shorten(text: string, firstDifference = 0): string {
  if (text.length <= valueCharsMax) return text;
  const start = Math.max(firstDifference - contextChars, 0);
  const end = start + valueCharsMax;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}

const sizeText = (bytes: unknown): string =>
  Number(bytes) > 0
    ? createFormats(document.documentElement.lang).bytes(Number(bytes))
    : recordText("none");

function textOf(value: unknown): string {
  if (isEmpty(value)) return recordText("none");
  if (/^(?:true|false)$/.test(String(value)))
    return recordText(String(value) === "true" ? "yes" : "no");
  if (Array.isArray(value)) return value.map(textOf).join(", ");
  if (typeof value !== "object" || value === null) return String(value);
  if ("resource" in value && "action" in value) return `${value.resource}:${value.action}`;
  if ("pattern" in value && "decoration" in value) {
    const pattern = String(value.pattern);
    return /excludes/i.test(String(value.decoration)) ? recordText("except", { pattern }) : pattern;
  }
  const fields = Object.entries(value)
    .filter(([name, each]) => !isEmpty(each) && each !== false && !constantFields.test(name))
    .map(([name, each]) =>
      unnamedFields.has(name) ? textOf(each) : `${fieldLabel(name)}: ${textOf(each)}`,
    );
  return fields.length > 1 ? `(${fields.join(", ")})` : fields.join();
}
