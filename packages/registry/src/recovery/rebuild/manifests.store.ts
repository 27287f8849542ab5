// Adds a batch of the journal's manifests in one transaction, with the code of a push. Every write
// checks the stored state first, so a rebuild can be repeated.

import type { Transaction } from "@sampan/kv/txn";
import type { Digest, Manifest, RepositoryName } from "@sampan/oci/model";
import { type BlobLocation, live, type ProjectName, readBatch } from "../../base/index.ts";
import {
  blobLinks,
  blobRecords,
  keysOfPush,
  labelIdsOfMany,
  locationOwners,
  type ManifestContent,
  manifestContents,
  manifestLinks,
  type Outline,
  putLink,
  putManifestIn,
  readTagState,
  uploadRecords,
} from "../../content/index.ts";
import type { ManifestEntry, TagEntry } from "../journal/entries.core.ts";
import { type LabelOptions, rebuildAssignments } from "./labels.store.ts";
import { rebuildActor } from "./projects.store.ts";
import type { Outcome } from "./report.core.ts";

export interface Item {
  readonly project: ProjectName;
  readonly entry: ManifestEntry;
  readonly manifest: Manifest;
  /** Its `blobs` include the optional ones that the repository had. */
  readonly outline: Outline;
  readonly content: ManifestContent;
  /** At most `pushTagsMax`. */
  readonly tags: readonly TagEntry[];
  /** An earlier item has the same manifest, with other tags. */
  readonly isRepeat: boolean;
}

/** Stored bytes that no record names. */
export interface Found {
  readonly digest: Digest;
  readonly location: BlobLocation;
  readonly bytes: number;
  /** The location in the present record, which holds nothing. */
  readonly replaces: BlobLocation | undefined;
}

export interface WriteOptions extends LabelOptions {
  readonly isSilent: boolean;
}

export async function recordBlobs(
  transaction: Transaction,
  found: readonly Found[],
): Promise<void> {
  const [blobs, owners] = await readBatch(transaction, [
    found.map(({ digest }) => blobRecords.readable.at(digest)),
    found.map(({ location }) => locationOwners.readable.at(location)),
  ]);
  for (const [index, { digest, location, bytes, replaces }] of found.entries()) {
    const stored = blobs[index] ?? null;
    if (stored !== null && stored.location !== replaces) continue;
    // Older metadata may still have the upload, whose expiry would delete the bytes.
    const owner = owners[index];
    if (owner?.type === "upload") uploadRecords.delete(transaction, owner.id);
    if (stored !== null) locationOwners.delete(transaction, stored.location);
    blobRecords.put(transaction, digest, { state: live, bytes, location });
    locationOwners.put(transaction, location, { type: "blob", digest });
  }
}

export async function linkBlobs(
  transaction: Transaction,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<void> {
  const links = await blobLinks.readable.getMany(
    transaction,
    digests.map((digest) => ({ repository, digest })),
  );
  for (const [index, digest] of digests.entries()) {
    const link = links[index];
    if (link?.state.type === "live") continue;
    putLink(transaction, { repository, digest }, { state: live, linkedMs: link?.linkedMs ?? 0 });
  }
}

export async function writeItems(
  transaction: Transaction,
  items: readonly Item[],
  options: WriteOptions,
): Promise<Outcome> {
  const keys = items.flatMap(({ entry, tags, project, outline }) =>
    Object.values(
      keysOfPush({ ...entry, tags: tags.map(({ tag }) => tag) }, project, outline),
    ).flat(),
  );
  const entries = items.map(({ entry }) => entry);
  const [labels] = await Promise.all([
    labelIdsOfMany(transaction, entries),
    transaction.getMany(keys),
  ]);
  const outcome: Outcome = { added: [], omitted: [] };
  for (const [index, item] of items.entries()) {
    const { entry, isRepeat } = item;
    await writeItem(transaction, item, options, outcome);
    if (isRepeat || !(options.isDryRun || (await manifestLinks.has(transaction, entry)))) continue;
    await rebuildAssignments(transaction, { entry, stored: labels[index] ?? [] }, options, outcome);
  }
  return outcome;
}

async function writeItem(
  transaction: Transaction,
  item: Item,
  options: WriteOptions,
  { added, omitted }: Outcome,
): Promise<void> {
  const { repository, digest, copyOf } = item.entry;
  const isNew = !item.isRepeat && !(await manifestLinks.has(transaction, { repository, digest }));
  let tags: TagEntry[] = [];
  for (const entry of item.tags) {
    const stored = await readTagState(transaction, entry);
    if (stored?.digest === digest) continue;
    if (stored === null || stored.version < entry.tagVersion) tags.push(entry);
    else omitted.push(["changed-later", `${repository}:${entry.tag}`]);
  }
  if (item.content.type === "location") await relocate(transaction, digest, item.content.location);
  if (!isNew && tags.length === 0) return;
  if (!options.isDryRun) {
    await linkBlobs(transaction, repository, item.outline.blobs);
    const isGenerated = copyOf?.isPushed === false;
    let failure = isGenerated ? null : await push(transaction, { ...item, tags }, options);
    while (failure?.code === "tag-immutable") {
      const { tag } = failure;
      omitted.push(["immutable", `${repository}:${tag}`]);
      tags = tags.filter((each) => each.tag !== tag);
      failure = await push(transaction, { ...item, tags }, options);
    }
    if (failure !== null) {
      omitted.push(["refused", `${repository}@${digest} (${failure.code})`]);
      return;
    }
    if (isNew && copyOf !== undefined) {
      // This fails if the original is gone, or has another copy by now.
      failure = await push(transaction, { ...item, tags: [] }, options, copyOf.original);
      if (failure !== null && isGenerated) return;
    }
  }
  if (isNew) added.push("manifests");
  added.push(...tags.map(() => "tags" as const));
}

/** Returns the failure, or null. */
async function push(
  transaction: Transaction,
  { entry, manifest, content, tags }: Item,
  { nowMs, isSilent }: WriteOptions,
  convertedFrom?: Digest,
) {
  const { repository, digest, bytes, pushedMs } = entry;
  const pushed = await putManifestIn(transaction, {
    repository,
    digest,
    bytes,
    manifest,
    content,
    tags: tags.map(({ tag }) => tag),
    sparse: true,
    actor: rebuildActor,
    cause: { type: "restore" },
    nowMs,
    origin: { type: "rebuild", pushedMs, tags, isSilent, convertedFrom },
  });
  return pushed.ok ? null : pushed.error;
}

/** Points the record of a large manifest at verified bytes. Its old ones may have been collected. */
async function relocate(transaction: Transaction, digest: Digest, location: BlobLocation) {
  const stored = await manifestContents.readable.get(transaction, digest);
  if (stored?.content.type !== "location" || stored.content.location === location) return;
  locationOwners.delete(transaction, stored.content.location);
  manifestContents.put(transaction, digest, { ...stored, content: { type: "location", location } });
  locationOwners.put(transaction, location, { type: "manifest", digest });
}
