// The records that a backup leaves out. Every table of the feature `backup` describes one installation, so
// none of them is backed up, except the index of damage: a restore needs it to find the marks that its
// copies make void.

import type { Entry, Key } from "@sampan/kv/txn";
import { featurePrefix, readable, sequencerLease } from "../../base/index.ts";
import { earlierLosses, locationOwners, suspectRows, uploadRecords } from "../../content/index.ts";

/**
 * The leases of jobs, replication and advisory updates are backed up: their expiry is what makes a
 * registry take over the interrupted work.
 */
const omittedPrefixes: readonly string[] = [
  ...(["backup", "epoch", "history", "journal"] as const).map((name) =>
    featurePrefix(name, 0).slice(0, -1),
  ),
  uploadRecords.prefix,
  sequencerLease.prefix,
  earlierLosses.prefix,
];

/** Returns false for a record that is meaningful only in the installation that wrote it. */
export function isBackedUp({ key, value }: Entry): boolean {
  if (hasPrefix(key, locationOwners.prefix))
    return readable(value, locationOwners.decode)?.type !== "upload";
  if (hasPrefix(key, suspectRows.prefix)) return key.length > suspectRows.prefix.length;
  return !omittedPrefixes.some((prefix) => hasPrefix(key, prefix));
}

/** It allocates nothing, because a backup calls it several times for every record. */
export function hasPrefix(key: Key, prefix: string): boolean {
  for (let at = 0; at < prefix.length; at += 1) if (key[at] !== prefix.charCodeAt(at)) return false;
  return true;
}
