// Applies what the user has changed in a form to the current record, which another user may have changed.

import { contentOf } from "@sampan/registry/schema";

export type Fields = Readonly<Record<string, unknown>>;

/** A form's request and the record need not have the same fields, so each is compared with its own kind. */
export interface Versions<Value = unknown> {
  /** What the form would have sent when it opened, and what it would send now. */
  readonly before: Value;
  readonly after: Value;
  /** The record when the form opened, and now. */
  readonly shown: Value;
  readonly current: Value;
}

/** The fields of these objects are independent. Any other object, such as a schedule, is one value. */
const groups: ReadonlySet<string> = new Set(["metadata", "parameters"]);

type KeyOf = (item: Fields, index: number) => unknown;

const byPosition: KeyOf = (_, index) => index;

/**
 * The lists whose items are independent, with the ways to identify an item. Any other list is one value:
 * two users who each remove a repository from a limit must not end up with no limit.
 */
const itemKeys: Readonly<Record<string, readonly KeyOf[]>> = {
  access: [(item) => [item["resource"], item["action"]]],
  event_types: [(item) => item],
  filters: [(item) => [item["type"], item["decoration"] ?? "matches"]],
  permissions: [
    (item) => item["namespace"] ?? item,
    (item) => [item["namespace"], item["repositories"] ?? []],
  ],
  targets: [byPosition, (item) => item["address"]],
};

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Ignores the order of keys. */
export function isEqual(a: unknown, b: unknown): boolean {
  return JSON.stringify(contentOf(a, true)) === JSON.stringify(contentOf(b, true));
}

/** Returns the fields of `after` that differ from `before`. */
export function touchedFields<Values extends object>(
  before: Values,
  after: Values,
): string extends keyof Values ? Values : Partial<Values> {
  const entries = Object.entries(after).filter(
    ([name, value]) => !isEqual(value, (before as Fields)[name]),
  );
  return Object.fromEntries(entries) as never;
}

/** Returns `current` with the user's changes. If both users have changed a value, `after` wins. */
export function merge<Body extends object>(versions: Versions<object> & { after: Body }): Body {
  const { before, after, shown, current } = versions as Versions<Fields>;
  const merged: Record<string, unknown> = { ...current };
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)])) {
    if (isEqual(before[name], after[name])) continue;
    merged[name] = mergeValue(name, {
      before: before[name],
      after: after[name],
      shown: shown[name],
      current: current[name],
    });
  }
  return merged as Body;
}

function mergeValue(name: string, versions: Versions): unknown {
  const all = Object.values(versions);
  if (groups.has(name) && all.every(isFields)) return merge(versions as Versions<Fields>);
  if (isEqual(versions.shown, versions.current) || !all.every(Array.isArray)) return versions.after;
  const lists = all as (readonly Fields[])[];
  const identifies = (keyOf: KeyOf): boolean =>
    keyOf === byPosition
      ? lists.every(({ length }) => length === lists[0]?.length)
      : lists.every((list) => byKey(list, keyOf).size === list.length);
  const keyOf = itemKeys[name]?.find(identifies);
  return keyOf ? mergeItems(versions as Versions<readonly Fields[]>, keyOf) : versions.after;
}

function byKey(items: readonly Fields[], keyOf: KeyOf): Map<string, Fields> {
  return new Map(items.map((item, index) => [JSON.stringify(keyOf(item, index)), item]));
}

function mergeItems(lists: Versions<readonly Fields[]>, keyOf: KeyOf): unknown[] {
  const befores = byKey(lists.before, keyOf);
  const afters = byKey(lists.after, keyOf);
  const showns = byKey(lists.shown, keyOf);
  const currents = byKey(lists.current, keyOf);
  const kept = [...afters].flatMap(([key, after]) => {
    const [before, shown, current] = [befores.get(key), showns.get(key), currents.get(key)];
    if (before === undefined || shown === undefined) return [after];
    if (isEqual(before, after)) return current === undefined ? [] : [current];
    // A grant that the other user has removed comes back with only what this user has added.
    return [merge({ before, after, shown, current: current ?? { ...shown, access: [] } })];
  });
  const added = [...currents].filter(([key]) => !showns.has(key) && !afters.has(key));
  return [...kept, ...added.map(([, item]) => item)];
}

export interface RuleChange<Rule> {
  /** The rules when the user started the change. */
  readonly shown: readonly Rule[];
  /** Null adds a rule. */
  readonly before: Rule | null;
  /** Null removes the rule. */
  readonly after: Rule | null;
}

/** Rules are identified by their content, because clients choose the ids and need not keep them unique. */
export function ruleContent<Rule extends object>(rule: Rule): Rule {
  return { ...rule, id: undefined, priority: undefined };
}

/** Returns the current rules with the change, or null if the other user has removed that rule. */
export function mergeRules<Rule extends object>(
  { shown, before, after }: RuleChange<Rule>,
  current: readonly Rule[],
): Rule[] | null {
  if (before === null) return [...current, ...(after ? [after] : [])];
  const indexIn = (rules: readonly Rule[], rule: Rule): number =>
    rules.findIndex((each) => isEqual(ruleContent(each), ruleContent(rule)));
  const unchanged = indexIn(current, before);
  const index = unchanged >= 0 ? unchanged : indexIn(shown, before);
  const found = current[index];
  if (found === undefined) return null;
  // A rule that the other user has edited is new, and stays in its position.
  if (unchanged < 0 && (shown.length !== current.length || indexIn(shown, found) >= 0)) return null;
  const merged = after && merge({ before, after, shown: before, current: found });
  return current.toSpliced(index, 1, ...(merged ? [merged] : []));
}
