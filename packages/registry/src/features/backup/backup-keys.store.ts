// The keys of backups, after `featurePrefix("backup", kind)`, and the list of records that a backup
// leaves out. Every key of this feature describes one installation, so none of them is backed up,
// except the index of damage: a restore needs it to find the marks that its copies make void.
//
//   1  id:text                      hold of a running backup (holds.store.ts)
//   2  startTs:u64 location:text    (empty) bytes to delete when no older hold remains
//   3                               the incarnation (origin.store.ts)
//   16                              which installation owns the blobs
//   48 destination:text             the schedule (schedule.store.ts)
//   49                              the last results of manual backups (status.store.ts)
//   50, 60                          known damage (storage/suspects.store.ts)

import type { Entry, Key, Range, Timestamp } from "@sampan/kv/txn";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { decodeLocation } from "../../content/blobs/locations.ts";
import { textSegment, u8Segment, u64Segment } from "../../meta/key-segments.ts";
import { bytes, featureBytes, featurePrefix, keyPrefixes, under } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { earlierLossesPrefix } from "../pulls/pull-keys.store.ts";

const holdPrefix = featurePrefix("backup", 1);
const deferredPrefix = featurePrefix("backup", 2);
const suspectsPrefix = featurePrefix("backup", 50);

export const holdKey = (id: string): Key => bytes(holdPrefix + textSegment(id));
export const holdsRange = (): Range => under(holdPrefix);
export const manualResultsKey = (): Key => bytes(featurePrefix("backup", 49));
export const suspectsKey = (): Key => bytes(suspectsPrefix);
export const hasSuspectsKey = (): Key => bytes(featurePrefix("backup", 60));
export const incarnationKey = (): Key => bytes(featurePrefix("backup", 3));

export function deferredKey(startTs: Timestamp, location: BlobLocation): Key {
  return bytes(deferredPrefix + u64Segment(startTs) + textSegment(location));
}

/** The deletions that were deferred before `beforeTs`, or all if it is null. */
export function deferredRange(beforeTs: Timestamp | null): Range {
  const all = under(deferredPrefix);
  if (beforeTs === null) return all;
  return { start: all.start, end: bytes(deferredPrefix + u64Segment(beforeTs)) };
}

/**
 * The leases of jobs, replication and advisory updates are backed up: their expiry is what makes a
 * registry take over the interrupted work.
 */
const omittedPrefixes: readonly string[] = [
  keyPrefixes.feature + u8Segment(featureBytes.backup),
  keyPrefixes.feature + u8Segment(featureBytes.epoch),
  keyPrefixes.feature + u8Segment(featureBytes.journal),
  keyPrefixes.upload,
  keyPrefixes.sequencerLease,
  earlierLossesPrefix,
];

/** Returns false for a record that is meaningful only in the installation that wrote it. */
export function isBackedUp({ key, value }: Entry): boolean {
  if (hasPrefix(key, keyPrefixes.location))
    return readable(value, decodeLocation)?.type !== "upload";
  if (hasPrefix(key, suspectsPrefix)) return key.length > suspectsPrefix.length;
  return !omittedPrefixes.some((prefix) => hasPrefix(key, prefix));
}

/** It allocates nothing, because a backup calls it several times for every record. */
export function hasPrefix(key: Key, prefix: string): boolean {
  for (let at = 0; at < prefix.length; at += 1) if (key[at] !== prefix.charCodeAt(at)) return false;
  return true;
}
