// CVE allowlists, which projects and the system both have.

import type { ApiAllowlistChange } from "../../schema/index.ts";

export interface CveAllowlist {
  /** Vulnerability ids as they were entered. Compare them with `vulnerabilityKey`. */
  readonly cves: readonly string[];
  /** Seconds since the epoch, or null if the list never expires. */
  readonly expiresS: number | null;
  /** The entries that have an expiry of their own. They are not in `cves`. */
  readonly expiring?: readonly { readonly id: string; readonly expiresS: number }[];
  readonly reasons?: readonly { readonly id: string; readonly reason: string }[];
}

export const emptyAllowlist: CveAllowlist = { cves: [], expiresS: null };

/** Ignores case, and the spaces and typographic dashes of an id that was copied from a document. */
export function vulnerabilityKey(id: string): string {
  return id
    .trim()
    .replace(/[\s\p{Pd}\u2212]+/gu, "-")
    .toUpperCase();
}

/** Maps the key of each entry to the time at which it ends, in ms since the epoch or Infinity. */
export function allowlistEnds({
  cves,
  expiring = [],
  expiresS,
}: CveAllowlist): Map<string, number> {
  const listEndMs = expiresS === null ? Number.POSITIVE_INFINITY : expiresS * 1000;
  return new Map([
    ...cves.map((id) => [vulnerabilityKey(id), listEndMs] as const),
    ...expiring.map(
      (it) => [vulnerabilityKey(it.id), Math.min(it.expiresS * 1000, listEndMs)] as const,
    ),
  ]);
}

export function allowlistReasons({ reasons = [] }: CveAllowlist): Map<string, string> {
  return new Map(reasons.map(({ id, reason }) => [vulnerabilityKey(id), reason]));
}

interface Entry {
  readonly id: string;
  readonly expiresS: number | null;
  readonly reason: string;
}

/** An id in both `expiring` and `cves` counts as the latter. */
function entriesOf(list: CveAllowlist): Map<string, Entry> {
  const reasons = allowlistReasons(list);
  const all = [...(list.expiring ?? []), ...list.cves.map((id) => ({ id, expiresS: null }))];
  return new Map(
    all.map((entry) => {
      const key = vulnerabilityKey(entry.id);
      return [key, { ...entry, reason: reasons.get(key) ?? "" }];
    }),
  );
}

function listOf(byKey: ReadonlyMap<string, Entry>, expiresS: number | null): CveAllowlist {
  const entries = [...byKey.values()];
  const expiring = entries.flatMap(({ id, expiresS }) =>
    expiresS === null ? [] : { id, expiresS },
  );
  const reasons = entries
    .map(({ id, reason }) => ({ id, reason: reason.trim() }))
    .filter(({ reason }) => reason);
  return {
    cves: entries.flatMap(({ id, expiresS }) => (expiresS === null ? id : [])),
    expiresS,
    ...(expiring.length > 0 && { expiring }),
    ...(reasons.length > 0 && { reasons }),
  };
}

/** Keeps `expiring` and `reasons` if `given` lacks them, as the lists of Harbor's clients do. */
export function replacedAllowlist(before: CveAllowlist, given: CveAllowlist): CveAllowlist {
  return listOf(entriesOf({ ...before, ...given }), given.expiresS);
}

export function changedAllowlist(before: CveAllowlist, change: ApiAllowlistChange): CveAllowlist {
  const { add = [], remove = [], expires_at: listExpiresS = before.expiresS } = change;
  const entries = entriesOf(before);
  for (const id of remove) entries.delete(vulnerabilityKey(id));
  for (const given of add) {
    const key = vulnerabilityKey(given.cve_id);
    const stored = entries.get(key) ?? { id: given.cve_id.trim(), expiresS: null, reason: "" };
    const { expires_at: expiresS = stored.expiresS, reason = stored.reason } = given;
    entries.set(key, { id: stored.id, expiresS, reason });
  }
  return listOf(entries, listExpiresS);
}

/** An audit log entry lists at most this many ids. */
const describedMax = 20;

/** Describes a change for the audit log, such as `+CVE-2026-1 -CVE-2025-2 expires=never`. */
export function describeAllowlistChange(before: CveAllowlist, after: CveAllowlist): string {
  const linesOf = (list: CveAllowlist) =>
    [...entriesOf(list).values()].map(({ id, expiresS, reason }) => {
      const expiry = expiresS === null ? "" : `(expires_at=${expiresS})`;
      return `${id}${expiry}${reason && `(reason=${JSON.stringify(reason)})`}`;
    });
  const [earlier, later] = [linesOf(before), linesOf(after)];
  const changes = [
    ...later.filter((entry) => !earlier.includes(entry)).map((entry) => `+${entry}`),
    ...earlier.filter((entry) => !later.includes(entry)).map((entry) => `-${entry}`),
  ];
  const parts = changes.slice(0, describedMax);
  if (changes.length > describedMax) parts.push(`and ${changes.length - describedMax} more`);
  if (before.expiresS !== after.expiresS) parts.push(`expires_at=${after.expiresS ?? "never"}`);
  return parts.join(" ");
}
