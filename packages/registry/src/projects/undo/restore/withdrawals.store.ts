// Deleting a signature or an attestation by itself withdraws it. The permission to push must not undo
// that, because the account may have neither the key nor a copy of the signature.

import type { Reader } from "@sampan/kv/txn";
import { parseManifest, type Tag } from "@sampan/oci/model";
import {
  type EntryFilter,
  entriesOf,
  entryTagsOf,
  hasAccessoryLayers,
  isAttachment,
  type ListedManifest,
  manifestOutlines,
  readContents,
  subjectOfTag,
  type TrashEntry,
} from "../../../content/index.ts";
import type { Restoration, Source } from "./restoration.store.ts";

/** Returns true if the restore is that of an accessory which did not go with its whole repository. */
export async function undoesWithdrawal(
  reader: Reader,
  what: Restoration,
  { entry, from, live }: Source,
): Promise<boolean> {
  // A child that is restored from the entry of its index went with that index.
  const root = live ?? from;
  if (root === null) return false;
  const tags = (what.tags ?? []).map(({ tag }) => tag);
  for (const each of new Set([entry, from])) {
    for await (const { tag } of each === null ? [] : entryTagsOf(reader, each, root.digest)) {
      if (subjectOfTag(tag) !== null) tags.push(tag);
    }
  }
  if (!(await isAccessory(reader, root, tags))) return false;
  if (entry === null || isByItself(entry) || isByItself(from ?? entry)) return true;
  return isWithdrawnSince(reader, entry, root, tags);
}

/** Returns true if a member of the entry, or one of its tags, was deleted by itself afterwards. */
export async function isWithdrawnSince(
  reader: Reader,
  { projectId, path, id }: TrashEntry,
  { digest }: Pick<ListedManifest, "digest">,
  tags: readonly Tag[],
): Promise<boolean> {
  // Cosign moves its tag to a manifest that repeats the earlier signatures.
  const filters: Partial<EntryFilter>[] = [{ digest }, ...tags.map((tag) => ({ tag }))];
  for (const filter of filters) {
    for await (const later of entriesOf(
      reader,
      { ...filter, projectId, path },
      { after: id, oldestFirst: true },
    )) {
      if (isByItself(later)) return true;
    }
  }
  return false;
}

function isByItself({ cause }: TrashEntry): boolean {
  return cause.type !== "repository-deletion" && cause.type !== "project-deletion";
}

async function isAccessory(
  reader: Reader,
  { digest, mediaType }: ListedManifest,
  tags: readonly Tag[],
): Promise<boolean> {
  for (const tag of tags) {
    if ((subjectOfTag(tag) ?? digest) === digest) continue;
    if (await isAttachment(reader, { tag, digest, mediaType })) return true;
  }
  const [[content = null], outline] = await Promise.all([
    readContents(reader, [digest]),
    manifestOutlines.get(reader, digest),
  ]);
  if (outline?.isAccessory) return true;
  // An attestation that has lost its tag shows only in its layers.
  const manifest = content?.type === "inline" ? parseManifest(content.bytes, mediaType) : null;
  return manifest?.ok === true && hasAccessoryLayers(manifest.value);
}
