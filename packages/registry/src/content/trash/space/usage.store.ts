// Measures what the recycle bin holds. Content counts for the first member in the order of its
// references, so a shared layer counts once without a set of all digests in memory.

import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { hasRows, ignoreUnreadable, rowsIn, withSnapshot } from "../../../base/index.ts";
import { locateBlobs } from "../../manifests/batch-lookups.ts";
import { referenceRows } from "../../references.ts";
import {
  type EntryOf,
  holderOf,
  holdersPrefix,
  holdKeys,
  startingWith,
} from "../entries/keys.store.ts";
import { entriesRange, listedEntries, membersOf } from "../entries/records.store.ts";

export interface Usage {
  entries: number;
  bytes: number;
  /** The part of `bytes` that nothing outside the measured bins uses. */
  reclaimableBytes: number;
}

export const noUsage = (): Usage => ({ entries: 0, bytes: 0, reclaimableBytes: 0 });

const entriesPage = 64;
const first = { limit: 1, keysOnly: true };

/** Measures one project's bin, or all bins if `projectId` is null. Yields the total after each page. */
export async function* measure(store: Store, projectId: number | null): AsyncGenerator<Usage> {
  const usage = noUsage();
  const all = entriesRange(projectId);
  for (let range = all; ;) {
    const last = await withSnapshot(store, async (reader) => {
      const entries = await listedEntries.scanIds(reader, range, { limit: entriesPage });
      for (const entry of entries)
        await addEntry(reader, entry, projectId, usage).catch(ignoreUnreadable);
      return entries[entriesPage - 1];
    });
    yield { ...usage };
    if (last === undefined) return;
    range = { ...listedEntries.range(null, last), end: all.end };
  }
}

async function addEntry(reader: Reader, entry: EntryOf, projectId: number | null, usage: Usage) {
  usage.entries += 1;
  for await (const member of membersOf(reader, entry)) {
    const keys = holdKeys(entry, member);
    const stored = [member, ...(await locateBlobs(reader, member.blobs))];
    const digests = [member.digest, ...member.blobs];
    for (const [index, digest] of digests.entries()) {
      const all = referenceRows.range({ digest, kind: index === 0 ? "content" : "blob" });
      // The references of entries sort after those of repositories.
      const holds = startingWith(all, holdersPrefix(projectId));
      const [counted] = await reader.scan(holds, first);
      const own = keys[index];
      if (counted === undefined || own === undefined) continue;
      if (Buffer.compare(counted.key, own) !== 0 || digests.indexOf(digest) < index) continue;
      const bytes = stored[index]?.bytes ?? 0;
      usage.bytes += bytes;
      if (await hasRows(reader, { start: all.start, end: holds.start })) continue;
      const later = projectId === null ? null : holds.end;
      if (later !== null && (await hasRows(reader, { start: later, end: all.end }))) continue;
      usage.reclaimableBytes += bytes;
    }
  }
}

/** Returns the entries that hold the blob, or none if a live artifact or an entry after `newest` does. */
export async function listSoleHolders(
  reader: Reader,
  digest: Digest,
  newest: EntryOf,
): Promise<EntryOf[]> {
  const holders: EntryOf[] = [];
  const range = referenceRows.range({ digest, kind: "blob" });
  // The last reference is usually the newest, which saves a long scan for each entry of a base layer.
  const [last] = await reader.scan(range, { ...first, reverse: true });
  if (last === undefined || (holderIn(last.key)?.id ?? "") > newest.id) return [];
  for await (const { key } of rowsIn(reader, range)) {
    const holder = holderIn(key);
    if (holder === null || holder.id > newest.id) return [];
    holders.push(holder);
  }
  return holders;
}

function holderIn(referenceKey: Uint8Array): EntryOf | null {
  return holderOf(referenceRows.idOf(referenceKey).repository);
}
