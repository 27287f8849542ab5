// Finds the values that differ between two versions of a record.

import { contentOf } from "@sampan/registry/schema";
import { isEqual, isFields } from "./merge.ts";

export interface Difference {
  /** The names of the fields that lead to the value, and the positions in lists, counted from 1. */
  readonly path: readonly (string | number)[];
  /** For a list of which some items differ, these are the removed items and the added ones. */
  readonly before: unknown;
  readonly after: unknown;
  readonly isItems?: true;
}

/** The first changes with every save, and the others follow from another field. */
const derivedFields: ReadonlySet<string> = new Set([
  "update_time",
  "role_id",
  "provider_id",
  "public_key",
]);

/** Harbor's API has these as JSON text. */
const jsonFields: ReadonlySet<string> = new Set(["extra_attrs", "extras", "filters", "trigger"]);

export function differencesOf(before: unknown, after: unknown): Difference[] {
  return [...compare({ path: [], before: contentOf(before), after: contentOf(after) })];
}

export function isEmpty(value: unknown): boolean {
  return (
    (value ?? "") === "" || (typeof value === "object" && Object.keys(value ?? {}).length === 0)
  );
}

function* compare(difference: Difference): Generator<Difference> {
  const { path, before, after } = difference;
  if (isEqual(before, after) || [before, after].every((value) => value === false || isEmpty(value)))
    return;
  const isBoth = (isKind: (value: unknown) => boolean): boolean =>
    [before, after].every((value) => isKind(value) || isEmpty(value));
  if (isBoth(Array.isArray)) {
    yield* compareLists(path, listOf(before), listOf(after));
  } else if (isBoth(isFields)) {
    const [old, next] = [
      new Map(Object.entries(before ?? {})),
      new Map(Object.entries(after ?? {})),
    ];
    for (const name of new Set([...old.keys(), ...next.keys()])) {
      if (derivedFields.has(name) && !path.includes("claims")) continue;
      const parse = (value: unknown) => (jsonFields.has(name) ? parsed(value) : value);
      yield* compare({
        path: [...path, name],
        before: parse(old.get(name)),
        after: parse(next.get(name)),
      });
    }
  } else yield difference;
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

function parsed(value: unknown): unknown {
  try {
    return typeof value === "string" ? JSON.parse(value) : value;
  } catch {
    return value;
  }
}

function* compareLists(
  path: Difference["path"],
  before: readonly unknown[],
  after: readonly unknown[],
): Generator<Difference> {
  // A robot's permissions are a set, although they are objects.
  if (before.length === after.length && before.every(isFields) && path.at(-1) !== "access") {
    for (const [index, item] of before.entries()) {
      const position = before.length > 1 ? [index + 1] : [];
      yield* compare({ path: [...path, ...position], before: item, after: after[index] });
    }
    return;
  }
  const [removed, added] = [without(before, after), without(after, before)];
  const isReordered = removed.length + added.length === 0;
  yield isReordered
    ? { path, before, after }
    : { path, before: removed, after: added, isItems: true };
}

function without(items: readonly unknown[], others: readonly unknown[]): unknown[] {
  const known = new Set(others.map((item) => JSON.stringify(item)));
  return items.filter((item) => !known.has(JSON.stringify(item)));
}
