// Harbor's query language for lists (src/lib/q and src/lib/orm there): `q=name=~lib,public=true` and
// `sort=-creation_time,name`.
//
//   field=value      equal                       field=[from~to]    inclusive; one end may be empty
//   field=~value     contains, ignoring case     field={one two}    any of the values
//   field__gt=value  also __gte, __lt, __lte,    field=(one two)    all of the values
//                    __in, __exact, __icontains
//
// A field is named like its column (`push_time`) or like its Go field (`PushTime`).

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import { parseDate } from "@sampan/env/parse";
import { parseBoolean } from "./query.ts";

export type Condition = { readonly field: string } & (
  | { readonly type: "is"; readonly value: string }
  | { readonly type: "has"; readonly value: string }
  | { readonly type: "above" | "below"; readonly value: string }
  | { readonly type: "between"; readonly from: string | null; readonly to: string | null }
  | { readonly type: "any"; readonly values: readonly string[] }
  | { readonly type: "all"; readonly values: readonly string[] }
);

/**
 * Returns the conditions of `q`, or an error message. Harbor ignores an unknown field; here it is an
 * error, because a clean-up script with a misspelt filter would otherwise select everything.
 */
export function parseFilter(
  q: string | undefined,
  fields: readonly string[],
): Result<Condition[], string> {
  const conditions: Condition[] = [];
  for (const part of decoded(q ?? "").split(",")) {
    if (part === "") continue;
    const match = /^([\w.]+?)(?:__([a-z]+))?=(.*)$/s.exec(part);
    const [, name = "", operator, text = ""] = match ?? [];
    const field = findField(name, fields);
    const condition = match === null ? null : parseCondition(field ?? name, operator, text);
    if (condition === null) return err(`invalid condition in q: ${JSON.stringify(part)}`);
    if (field === undefined) {
      return err(`cannot filter by ${name}; the supported fields are ${fields.join(", ")}`);
    }
    const isTime = field.endsWith("_time") && condition.type !== "has";
    const invalid = isTime ? operandsOf(condition).find((it) => momentOf(it) === null) : undefined;
    if (invalid !== undefined) {
      return err(
        `invalid time for ${name} in q: "${invalid}"; use a valid date in the form 2026-01-31T08:00:00`,
      );
    }
    conditions.push(condition);
  }
  return ok(conditions);
}

function findField(name: string, fields: readonly string[]): string | undefined {
  const folded = (text: string) => text.replaceAll("_", "").toLowerCase();
  return fields.includes(name) ? name : fields.find((field) => folded(field) === folded(name));
}

export function operandsOf(condition: Condition): readonly string[] {
  if ("value" in condition) return [condition.value];
  if ("values" in condition) return condition.values;
  return [condition.from, condition.to].filter((end) => end !== null);
}

/** Harbor decodes `q` a second time, and its command line relies on that. */
function decoded(q: string): string {
  if (!/%[0-9a-f]{2}/i.test(q)) return q;
  try {
    return decodeURIComponent(q.replaceAll("+", " "));
  } catch {
    return q;
  }
}

function parseCondition(
  field: string,
  operator: string | undefined,
  text: string,
): Condition | null {
  switch (operator) {
    case undefined:
      return parsePattern(field, text);
    case "exact":
    case "in":
      return { field, type: "is", value: text };
    case "icontains":
      return { field, type: "has", value: text };
    case "gt":
      return { field, type: "above", value: text };
    case "lt":
      return { field, type: "below", value: text };
    case "gte":
      return { field, type: "between", from: text, to: null };
    case "lte":
      return { field, type: "between", from: null, to: text };
    default:
      return null;
  }
}

function parsePattern(field: string, text: string): Condition | null {
  const inner = text.slice(1, -1);
  switch (text[0]) {
    case "~":
      return { field, type: "has", value: text.slice(1) };
    case "[": {
      const [from = "", to, ...more] = inner.split("~").map(unquoted);
      const isRange = text.endsWith("]") && to !== undefined && more.length === 0;
      if (!isRange || (from === "" && to === "")) return null;
      return { field, type: "between", from: from || null, to: to || null };
    }
    case "{":
      return text.endsWith("}") ? { field, type: "any", values: listOf(inner) } : null;
    case "(": {
      // An empty list would match every item.
      const values = listOf(inner);
      return text.endsWith(")") && values.length > 0 ? { field, type: "all", values } : null;
    }
    default:
      // A backslash escapes the first character.
      return { field, type: "is", value: text.replace(/^\\/, "") };
  }
}

function unquoted(text: string): string {
  return text.trim().replace(/^["']+|["']+$/g, "");
}

function listOf(text: string): string[] {
  return text
    .split(" ")
    .map(unquoted)
    .filter((value) => value !== "");
}

/**
 * The fields of an item. A field named `…_time` holds milliseconds since the epoch or an ISO time. A
 * list matches if one of its values does. Null matches no condition, like NULL in SQL.
 */
export type Filtered = Readonly<Record<string, Value | readonly Value[] | null>>;
type Value = string | number | boolean;

export function matches(conditions: readonly Condition[], item: Filtered): boolean {
  return matcherOf(conditions)(item);
}

/** Like `matches`, but parses the operands only once. */
export function matcherOf(conditions: readonly Condition[]): (item: Filtered) => boolean {
  const tests = conditions.map((condition) => {
    const required = testsOf(condition);
    return (item: Filtered) => {
      const own = item[condition.field];
      if (own === null) return false;
      const values = typeof own === "object" ? own : [own ?? ""];
      return required.every((test) => values.some(test));
    };
  });
  return (item) => tests.every((test) => test(item));
}

type Test = (value: Value) => boolean;

/** Returns the tests that some value of the field must pass, each. */
function testsOf(condition: Condition): readonly Test[] {
  const equalTo = (operand: string): Test => {
    const order = comparedWith(operand);
    const isTime = condition.field.endsWith("_time");
    return (value) =>
      typeof value === "string" && !isTime ? value === operand : order(value) === 0;
  };
  switch (condition.type) {
    case "is":
      return [equalTo(condition.value)];
    case "has":
      return [(value) => containsIgnoringCase(String(value), condition.value)];
    case "above":
    case "below": {
      const order = comparedWith(condition.value);
      const sign = condition.type === "above" ? 1 : -1;
      return [(value) => order(value) === sign];
    }
    case "between": {
      const from = condition.from === null ? () => 0 : comparedWith(condition.from);
      const to = condition.to === null ? () => 0 : comparedWith(condition.to);
      return [(value) => from(value) >= 0 && to(value) <= 0];
    }
    case "any": {
      const tests = condition.values.map(equalTo);
      return [(value) => tests.some((test) => test(value))];
    }
    case "all":
      return condition.values.map(equalTo);
  }
}

function numberIn(text: string): number {
  return momentOf(text) ?? (text === "" ? Number.NaN : Number(text));
}

/** Returns the range of whole numbers from 0 that match all conditions, or null if they are no range. */
export function boundsOf(
  conditions: readonly Condition[],
): { readonly min: number; readonly max: number } | null {
  let [min, max] = [0, Number.MAX_SAFE_INTEGER];
  for (const condition of conditions) {
    const { type } = condition;
    if (type === "has" || type === "any" || type === "all") return null;
    const [from, to] =
      type === "between" ? [condition.from, condition.to] : [condition.value, condition.value];
    if (from !== null && type !== "below") {
      const number = numberIn(from);
      min = Math.max(min, type === "above" ? Math.floor(number) + 1 : Math.ceil(number));
    }
    if (to !== null && type !== "above") {
      const number = numberIn(to);
      max = Math.min(max, type === "below" ? Math.ceil(number) - 1 : Math.floor(number));
    }
  }
  return Number.isNaN(min) || Number.isNaN(max) ? null : { min, max };
}

export function containsIgnoringCase(text: string, part: string): boolean {
  return text.toLowerCase().includes(part.toLowerCase());
}

/**
 * Returns a function that compares a value with the operand: -1, 0 or 1, or NaN if a number is
 * compared with something else. Numbers and times are compared as such, also if they are text.
 */
function comparedWith(operand: string): (value: Value) => number {
  const right = numberIn(operand);
  return (value) => {
    if (typeof value === "boolean") return Number(value) - Number(parseBoolean(operand));
    if (typeof value === "number") return Math.sign(value - right);
    const sign = Math.sign(numberIn(value) - right);
    return Number.isNaN(sign) ? compare(value, operand) : sign;
  };
}

/**
 * Returns the milliseconds since the epoch of `2026-01-31`, `2026-01-31 08:00:00` or
 * `2026-01-31T08:00:00`, in UTC unless a zone follows. Returns null if the text is not a time.
 */
export function momentOf(text: string): number | null {
  const date = parseDate(text);
  return date.ok ? date.value : null;
}

export interface SortKey {
  readonly field: string;
  readonly descending: boolean;
}

/** Returns the keys of `sort` that are among `fields`. Others are ignored, as in Harbor. */
export function parseSortKeys(sort: string | undefined, fields: readonly string[]): SortKey[] {
  return (sort ?? "").split(",").flatMap((part) => {
    const descending = part.startsWith("-");
    const field = findField(descending ? part.slice(1) : part, fields);
    return field === undefined ? [] : [{ field, descending }];
  });
}

export type SortFields<Item> = Readonly<Record<string, (item: Item) => string | number>>;

/** Returns the comparison that `sort` describes, or that of `fallback` if it has no known key. */
export function comparatorOf<Item>(
  sort: string | undefined,
  fields: SortFields<Item>,
  fallback = "",
): (a: Item, b: Item) => number {
  const names = Object.keys(fields);
  const requested = parseSortKeys(sort, names);
  const keys = requested.length > 0 ? requested : parseSortKeys(fallback, names);
  const orders = keys.map(({ field, descending }) => ({
    keyOf: fields[field] ?? (() => 0),
    sign: descending ? -1 : 1,
  }));
  return (a, b) => {
    for (const { keyOf, sign } of orders) {
      const order = compare(keyOf(a), keyOf(b));
      if (order !== 0) return order * sign;
    }
    return 0;
  };
}

function compare(a: string | number, b: string | number): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
