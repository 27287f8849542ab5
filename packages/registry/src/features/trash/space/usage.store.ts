// Measures what the recycle bin holds. Content counts for the first member in the order of its
// references, so a shared layer counts once without a set of all digests in memory.

import type { Range, Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { locateBlobs } from "../../../content/manifests/batch-lookups.ts";
import { keyAfter, readFeatureKey, readKey, referencesRange, under } from "../../../meta/keys.ts";
import { ignoreUnreadable } from "../../../meta/record-bytes.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import {
  type EntryOf,
  entriesRange,
  holderOf,
  holdersPrefix,
  holdKeys,
  idIn,
} from "../entries/keys.store.ts";
import { membersOf, rowsIn } from "../entries/records.store.ts";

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
  for (let range = entriesRange(projectId); ; ) {
    const last = await withSnapshot(store, async (reader) => {
      const rows = await reader.scan(range, { limit: entriesPage });
      for (const { key } of rows) {
        const entry = { projectId: readFeatureKey(key).u32(), id: idIn(key) };
        await addEntry(reader, entry, projectId, usage).catch(ignoreUnreadable);
      }
      return rows[entriesPage - 1];
    });
    yield { ...usage };
    if (last === undefined) return;
    range = { ...range, start: keyAfter(last.key) };
  }
}

async function addEntry(reader: Reader, entry: EntryOf, projectId: number | null, usage: Usage) {
  usage.entries += 1;
  for await (const member of membersOf(reader, entry)) {
    const keys = holdKeys(entry, member);
    const stored = [member, ...(await locateBlobs(reader, member.blobs))];
    const digests = [member.digest, ...member.blobs];
    for (const [index, digest] of digests.entries()) {
      const all = referencesRange(digest, index === 0 ? "content" : "blob", null);
      const holds = holdsIn(all, projectId);
      const [counted] = await reader.scan(holds, first);
      const own = keys[index];
      if (counted === undefined || own === undefined) continue;
      if (Buffer.compare(counted.key, own) !== 0 || digests.indexOf(digest) < index) continue;
      const bytes = stored[index]?.bytes ?? 0;
      usage.bytes += bytes;
      if (await hasKey(reader, { start: all.start, end: holds.start })) continue;
      const later = projectId === null ? null : holds.end;
      if (later !== null && (await hasKey(reader, { start: later, end: all.end }))) continue;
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
  const range = referencesRange(digest, "blob", null);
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
  const segments = readKey(referenceKey);
  segments.digest();
  segments.u8();
  return holderOf(segments.text());
}

/** Narrows a digest's references to those of entries, which sort after those of repositories. */
function holdsIn(references: Range, projectId: number | null): Range {
  return under(Buffer.from(references.start).toString("latin1") + holdersPrefix(projectId));
}

async function hasKey(reader: Reader, range: Range): Promise<boolean> {
  return (await reader.scan(range, first)).length > 0;
}
