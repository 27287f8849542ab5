// The content of a record that users edit, without the status that the API shows beside it. The registry
// derives ETags from it, and its clients compare it to find out what another user has changed.

/** No record has it. A change that sends it in If-Match is refused with the record's ETag. */
export const unknownETag = '"unknown"';

/** These change without an edit, or depend on the caller. */
const statusFields: ReadonlySet<string> = new Set([
  "backlog",
  "confirmed_time",
  "dropped",
  "editable",
  "health",
  "last_error",
  "last_used_at",
  "next_scheduled_time",
  "problem",
  "recovery_codes_left",
  "status",
  "used",
]);

/** A scanner's adapter reports these with its health. */
const adapterFields: ReadonlySet<string> = new Set(["adapter", "vendor", "version"]);

/** Users choose the keys of these objects. */
const freeFields: ReadonlySet<string> = new Set(["claims", "jwks", "metadata"]);

/** Returns a copy with sorted keys, so that equal content has equal JSON. By default it has no status. */
export function contentOf(record: unknown, keepsAll = false): unknown {
  if (Array.isArray(record)) return record.map((item) => contentOf(item, keepsAll));
  if (typeof record !== "object" || record === null) return record ?? null;
  const isStatus = (name: string): boolean =>
    !keepsAll && (statusFields.has(name) || ("health" in record && adapterFields.has(name)));
  return Object.fromEntries(
    Object.entries(record)
      .filter(([name, value]) => value !== undefined && !isStatus(name))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, value]) => [name, contentOf(value, keepsAll || freeFields.has(name))]),
  );
}

export function hasSameContent(a: unknown, b: unknown): boolean {
  return JSON.stringify(contentOf(a)) === JSON.stringify(contentOf(b));
}
