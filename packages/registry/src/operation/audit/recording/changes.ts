// Compares two states of an object, field by field. Values are compared before they are redacted, so the
// log shows that a secret changed.

import { isObject } from "@sampan/env/parse";
import type { FieldChange } from "../../../base/index.ts";
import { depthMax, hidden, isSecretField, withoutSecrets } from "./redaction.ts";

/** Further changes of one event are only counted. */
export const changesMax = 100;
/** The values of one event share this many characters. A longer value is truncated. */
export const valueCharsMax = 16_000;
const fieldCharsMax = 120;

/** These follow from other fields, or change without a request. */
const derivedFields: ReadonlySet<string> = new Set([
  "artifact_count",
  "create_time",
  "creation_time",
  "editable",
  "last_used_at",
  "next_scheduled_time",
  "pull_count",
  "repo_count",
  "status",
  "update_time",
  "used",
]);

interface Difference {
  readonly path: readonly string[];
  readonly before: unknown;
  readonly after: unknown;
}

/** No state shows a write-only secret, so each one that the request `sent` counts as a change. */
export function changesBetween(before: unknown, after: unknown, sent?: unknown): FieldChange[] {
  const all = [...differences({ path: [], before, after }), ...secretsIn(sent, [], 0)];
  const charsMax = Math.floor(valueCharsMax / (2 * Math.min(all.length, changesMax)));
  const changes = new Map(all.map((each) => [each.path.join("."), changeOf(each, charsMax)]));
  // Unknown fields come last, so that a client cannot push a real change out of the list with them.
  const isHidden = (change: FieldChange) => Number((change.new ?? change.old) === hidden);
  const sorted = [...changes.values()].sort((a, b) => isHidden(a) - isHidden(b));
  if (sorted.length <= changesMax) return sorted;
  return [
    ...sorted.slice(0, changesMax),
    { field: "…", new: `${sorted.length - changesMax} more` },
  ];
}

function* secretsIn(value: unknown, path: readonly string[], depth: number): Generator<Difference> {
  // A client sends asterisks to keep the stored secret.
  if (typeof value === "string" && /[^*]/.test(value) && path.some(isSecretField)) {
    yield { path, before: undefined, after: value };
  }
  if (typeof value !== "object" || value === null || depth >= depthMax) return;
  for (const [name, item] of Object.entries(value)) {
    yield* secretsIn(item, Array.isArray(value) ? path : [...path, name], depth + 1);
  }
}

function changeOf({ path, before, after }: Difference, charsMax: number): FieldChange {
  const textOf = (value: unknown): string => {
    const shown = withoutSecrets(value, path);
    return truncate(typeof shown === "string" ? shown : JSON.stringify(shown), charsMax);
  };
  return {
    field: truncate(path.join(".") || "items", fieldCharsMax),
    ...(!isEmpty(before) && { old: textOf(before) }),
    ...(!isEmpty(after) && { new: textOf(after) }),
  };
}

export function truncate(text: string, charsMax: number): string {
  return text.length <= charsMax ? text : `${text.slice(0, charsMax - 1).replace(/\p{Cs}$/u, "")}…`;
}

function isEmpty(value: unknown): boolean {
  return (value ?? "") === "" || (Array.isArray(value) && value.length === 0);
}

function* differences({ path, before, after }: Difference): Generator<Difference> {
  if (before === after || (isEmpty(before) && isEmpty(after))) return;
  if (Array.isArray(before) && Array.isArray(after)) {
    yield* listDifferences(path, before, after);
    return;
  }
  const [old, next] = [before ?? {}, after ?? {}];
  if (!isObject(old) || !isObject(next) || path.length >= depthMax) {
    yield { path, before, after };
    return;
  }
  const [oldFields, newFields] = [new Map(Object.entries(old)), new Map(Object.entries(next))];
  for (const name of new Set([...oldFields.keys(), ...newFields.keys()])) {
    if (path[0] !== "metadata" && derivedFields.has(name)) continue;
    yield* differences({
      path: [...path, name],
      before: oldFields.get(name),
      after: newFields.get(name),
    });
  }
}

/** Leaves out the items that both lists have, so that a change to a long list is not truncated away. */
function* listDifferences(
  path: readonly string[],
  before: readonly unknown[],
  after: readonly unknown[],
): Generator<Difference> {
  if (JSON.stringify(before) === JSON.stringify(after)) return;
  const [removed, added] = [without(before, after), without(after, before)];
  if (removed.length + added.length === 0) yield { path, before, after };
  // The event names the one item of a collection, such as a project's signers, that was changed.
  else if (path.length === 0 && removed.length <= 1 && added.length <= 1) {
    yield* differences({ path, before: removed[0], after: added[0] });
  } else if (before.length === 1 && after.length === 1) {
    yield* differences({ path, before: before[0], after: after[0] });
  } else yield { path, before: removed, after: added };
}

function without(items: readonly unknown[], others: readonly unknown[]): unknown[] {
  const known = new Set(others.map((item) => JSON.stringify(item)));
  return items.filter((item) => !known.has(JSON.stringify(item)));
}
