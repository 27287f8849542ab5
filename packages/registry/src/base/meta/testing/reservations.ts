// Checks of the quota reservations, computed from the stored rows alone. For tests and simulations.

import type { Reader } from "@sampan/kv/txn";
import { bytesIn } from "../../../content/quotas/quota-reservations.store.ts";
import {
  pendingLinks,
  reservations,
  reservedTotals,
} from "../../../content/quotas/tables.store.ts";
import { entriesOf } from "./invariants.ts";

/** Returns the reserved bytes of each project that has any. */
export async function listReservedBytes(reader: Reader): Promise<Map<string, number>> {
  const sums = await entriesOf(reader, reservedTotals.prefix);
  return new Map(sums.map(({ key, value }) => [reservedTotals.idOf(key), bytesIn(value)]));
}

/** Returns a sentence for each broken invariant. */
export async function brokenReservations(reader: Reader): Promise<string[]> {
  const broken: string[] = [];
  const pending = new Set<string>();
  for (const { key } of await entriesOf(reader, pendingLinks.prefix)) {
    const { project, digest } = pendingLinks.idOf(key);
    pending.add(`${project}@${digest}`);
  }
  const differences = await listReservedBytes(reader);
  for (const { key, value } of await entriesOf(reader, reservations.prefix)) {
    const { project, digest } = reservations.idOf(key);
    const name = `${project}@${digest}`;
    if (!pending.has(name)) broken.push(`${name} is reserved without a pending link`);
    differences.set(project, (differences.get(project) ?? 0) - bytesIn(value));
  }
  for (const [project, bytes] of differences) {
    if (bytes !== 0) broken.push(`the reserved bytes of ${project} are off by ${bytes}`);
  }
  return broken;
}
