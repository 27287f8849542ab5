// Identifies the recycle bin's entries. An entry's ID sorts by the time of the deletion. `path` is a
// repository's name without the project, because a deleted project may be restored under another name.
//
// An entry holds its blobs and manifests with ordinary references (content/references.ts), from a
// repository `~PROJECT/ID` that no request can name. Every release's garbage collection respects them.

import type { Key, Range, Timestamp } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { bytes, under } from "../../../base/index.ts";
import { referenceRows } from "../../references.ts";

export interface EntryOf {
  readonly projectId: number;
  readonly id: string;
}

export interface PathOf {
  readonly projectId: number;
  readonly path: string;
}

export const entryIdChars = 40;

export function isEntryId(text: string): boolean {
  return text.length === entryIdChars && /^[0-9a-f]+$/.test(text);
}

/** The start of the IDs of all entries that were deleted in this millisecond. */
export function idPrefixAt(ms: number): string {
  return Math.max(0, Math.floor(ms)).toString(16).padStart(12, "0");
}

export function deletedMsIn(id: string): number {
  return Number.parseInt(id.slice(0, 12), 16);
}

export function startTsIn(id: string): Timestamp {
  return BigInt(`0x${id.slice(12, 28)}`);
}

/** Reads the ID from a key that ends with one. */
export function idIn(key: Uint8Array): string {
  return Buffer.from(key.subarray(-entryIdChars - 1, -1)).toString("latin1");
}

export function pathOf(repository: RepositoryName): string {
  return repository.slice(repository.indexOf("/") + 1);
}

/** Narrows the range of a table's leading fields to the keys whose next text begins with `start`. */
export function startingWith(range: Range, start: string): Range {
  return under(Buffer.from(range.start).toString("latin1") + start);
}

/** The start of the repository names of one project's entries, or of all entries. */
export const holdersPrefix = (projectId: number | null): string =>
  projectId === null ? "~" : `~${projectId}/`;

/** The references that keep a member's content and blobs from garbage collection. */
export function holdKeys(
  { projectId, id }: EntryOf,
  { digest, blobs }: { readonly digest: Digest; readonly blobs: readonly Digest[] },
): Key[] {
  const repository = `~${projectId}/${id}` as RepositoryName;
  return [
    referenceRows.key({ digest, kind: "content", repository }),
    ...blobs.map((blob) =>
      referenceRows.key({ digest: blob, kind: "blob", repository, manifest: digest }),
    ),
  ];
}

/** The references of all entries to the blob, which sort after those of real repositories. */
export function holdsRange(blob: Digest): Range {
  const { start, end } = referenceRows.range({ digest: blob, kind: "blob" });
  return { start: Buffer.concat([start, bytes("~")]), end };
}

/** Returns the entry that a reference's repository stands for, or null for a real repository. */
export function holderOf(repository: string): EntryOf | null {
  if (!repository.startsWith("~")) return null;
  const [projectId, id = ""] = repository.slice(1).split("/");
  return { projectId: Number(projectId), id };
}
