// Compares a response with a recorded one, allowing the fields that later releases have added.

import assert from "node:assert/strict";

/** Values that were changed on purpose to those of Harbor: the path, the old value and the new one. */
const changed = [
  [/^schedules.*vendor_type$/, "P2P_PREHEAT_SCHEDULE", "P2P_PREHEAT"],
  [/\.(skip_audit_log_database|disabled_audit_log_event_types)\.editable$/, false, true],
] as const;

/** Objects in `actual` may have extra fields; arrays must have the same length and order. */
export function assertContains(actual: unknown, expected: unknown, path: string): void {
  if (typeof expected !== "object" || expected === null) {
    const wanted = changed.find(([at, old]) => at.test(path) && old === expected)?.[2] ?? expected;
    const message = `${path} is ${JSON.stringify(actual)}, expected ${JSON.stringify(wanted)}`;
    assert.equal(actual, wanted, message);
    return;
  }
  assert.ok(typeof actual === "object" && actual !== null, `${path} is ${JSON.stringify(actual)}`);
  if (Array.isArray(expected)) {
    assertContains(Reflect.get(actual, "length"), expected.length, `${path}.length`);
  }
  for (const [key, value] of Object.entries(expected)) {
    assertContains(Reflect.get(actual, key), value, `${path}.${key}`);
  }
}

export type Reviver = (key: string, value: unknown) => unknown;

/** Leaves out the recorded fields that have these values. */
export function withoutTransient(transient: Readonly<Record<string, unknown>>): Reviver {
  // A scan result gets a new time whenever its recomputation after the upgrade has run.
  return (key, value) => (key === "generated_at" || transient[key] === value ? undefined : value);
}
