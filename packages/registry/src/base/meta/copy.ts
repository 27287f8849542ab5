// The verdict on copies: the one record which says that a store is, or may be, a copy of another
// installation. It is a reason for the hold until `sampan store connect`. recovery/copies writes it.

import type { Reader } from "@sampan/kv/txn";
import { single } from "./key-formats.ts";
import { json, table } from "./table.ts";

export interface Copy {
  /**
   * A store that was `restored` or has `moved` may be the original, so it still adds content elsewhere. One
   * that has `found` its original running, or that an operator has `disconnected`, sends nothing.
   */
  readonly kind: "restored" | "moved" | "found" | "disconnected";
  readonly sinceMs?: number;
  /** The URL at which the original answered. */
  readonly original?: string;
  /** Where the store was before it moved. */
  readonly from?: KnownLocation;
}

export interface KnownLocation {
  readonly fingerprint: string;
  /** The addresses that led to the store. */
  readonly stores: readonly string[];
  /** The IDs of the deployments that used it. */
  readonly deployments: readonly string[];
  /** The marks of each of those deployments. */
  readonly marks?: readonly Marks[];
}

/** What a start could see of its surroundings, by kind, such as its cluster. The names are stored. */
export type Marks = Readonly<Record<string, readonly string[]>>;

const unreadable: Copy = { kind: "found" };

/** It describes one installation, so its key is among those that backups leave out. */
export const copyRecord = table({
  prefix: ["backup", 17],
  key: single,
  value: json<Copy>(),
  name: "the mark of a copied installation",
  repair: () => unreadable,
});

/** Returns null if the store is the original. */
export function readVerdict(reader: Reader): Promise<Copy | null> {
  return copyRecord.withFallback(unreadable).get(reader, null);
}

export function isCertain({ kind }: Copy): boolean {
  return kind === "found" || kind === "disconnected";
}

/** Returns null unless the store is known to be a copy. */
export async function readCopy(reader: Reader): Promise<Copy | null> {
  const copy = await readVerdict(reader);
  return copy !== null && isCertain(copy) ? copy : null;
}
