// Measures what the recycle bin holds. Content counts for the first member in the order of its
// references, so a shared layer counts once without a set of all digests in memory.

import { forEachConcurrently } from "@sampan/env/async";
import type { Key, Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { rowsIn, withSnapshot } from "../../../base/index.ts";
import { locateBlobs } from "../../manifests/batch-lookups.ts";
import { openReferences, referenceRows } from "../../references.ts";
import {
  type EntryOf,
  holderOf,
  holdersPrefix,
  holdKeys,
  startingWith,
} from "../entries/keys.store.ts";
import {
  entriesRange,
  listedEntries,
  memberPages,
  type TrashMember,
} from "../entries/records.store.ts";

export interface Usage {
  entries: number;
  bytes: number;
  /** The part of `bytes` that nothing outside the measured bins uses. */
  reclaimableBytes: number;
}

export const noUsage = (): Usage => ({ entries: 0, bytes: 0, reclaimableBytes: 0 });

const entriesPage = 64;
/** The digests whose references are read together. */
const digestsAtOnce = 128;
const first = { limit: 1, keysOnly: true };

/** Measures one project's bin, or all bins if `projectId` is null. Yields the total after each page. */
export async function* measure(store: Store, projectId: number | null): AsyncGenerator<Usage> {
  const usage = noUsage();
  const all = entriesRange(projectId);
  for (let range = all; ;) {
    const last = await withSnapshot(store, async (reader) => {
      const entries = await listedEntries.scanIds(reader, range, { limit: entriesPage });
      usage.entries += entries.length;
      for await (const page of memberPages(reader, entries)) {
        const held = page.flatMap(({ entry, member }) => holdsOf(entry, member));
        await addHeld(reader, held, projectId, usage);
      }
      return entries[entriesPage - 1];
    });
    yield { ...usage };
    if (last === undefined) return;
    range = { ...listedEntries.range(null, last), end: all.end };
  }
}

/** A member's reference to its content or to a blob. The size of a blob is not in the member. */
interface Hold {
  readonly digest: Digest;
  readonly kind: "content" | "blob";
  readonly key: Key;
  readonly bytes: number | null;
}

function holdsOf(entry: EntryOf, member: TrashMember): Hold[] {
  return holdKeys(entry, member).map((key, at) => {
    const blob = member.blobs[at - 1];
    return blob === undefined
      ? { digest: member.digest, kind: "content", key, bytes: member.bytes }
      : { digest: blob, kind: "blob", key, bytes: null };
  });
}

/** Reads the references of each digest once, however many of the members share it. */
async function addHeld(
  reader: Reader,
  held: readonly Hold[],
  projectId: number | null,
  usage: Usage,
) {
  const groups = [...Map.groupBy(held, ({ kind, digest }) => `${kind} ${digest}`).values()];
  const counted: (Hold & { readonly isReclaimable: boolean })[] = [];
  await forEachConcurrently(groups, digestsAtOnce, async (group) => {
    const { digest, kind } = group[0] as Hold;
    const all = referenceRows.range({ digest, kind });
    // The references of entries sort after those of repositories.
    const holds = startingWith(all, holdersPrefix(projectId));
    const firstIn = await openReferences(reader, { digest, kind });
    const firstKey = await firstIn(holds);
    const hold = group.find(({ key }) => firstKey !== null && Buffer.compare(key, firstKey) === 0);
    if (hold === undefined) return;
    const later = projectId === null ? null : holds.end;
    const other =
      (await firstIn({ start: all.start, end: holds.start })) ??
      (later && (await firstIn({ start: later, end: all.end })));
    counted.push({ ...hold, isReclaimable: other === null });
  });
  const digests = counted.filter(({ kind }) => kind === "blob").map(({ digest }) => digest);
  const blobs = await locateBlobs(reader, digests);
  const blobBytes = new Map(digests.map((digest, at) => [digest, blobs[at]?.bytes]));
  for (const hold of counted) {
    const bytes = hold.bytes ?? blobBytes.get(hold.digest) ?? 0;
    usage.bytes += bytes;
    if (hold.isReclaimable) usage.reclaimableBytes += bytes;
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
