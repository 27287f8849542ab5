// Copies an artifact's children and accessories into its entry. There may be more than one transaction
// can hold, so the walk's state is plain data, which the unlisted entry stores between transactions.

import { IoError } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { empty, getGroups, isUnreadable, readable, readBatch } from "../../../base/index.ts";
import { sbomRecords } from "../../assessments/sbom-records.store.ts";
import { scanRecords } from "../../assessments/scan-records.store.ts";
import { heldBlobs } from "../../blobs/manifest-blobs.ts";
import { formerAccessories } from "../../gc/tables.ts";
import { labelIdsOf } from "../../labels/artifact-labels.store.ts";
import { manifestOutlines } from "../../manifests/content-records.ts";
import { copyOrigins, findCopy } from "../../manifests/lazy-copies.ts";
import {
  type ManifestOf,
  manifestLinks,
  referrerRecords,
  tagRecords,
} from "../../manifests/manifest-records.ts";
import { pullTimes } from "../../pulls/tables.store.ts";
import { accessoryTagsOf } from "../../tags/accessory-tags.ts";
import { manifestTags } from "../../tags/tag-times.ts";
import { holdKeys } from "./keys.store.ts";
import {
  entriesByMember,
  entriesByTag,
  entryMembers,
  entryTags,
  isAttachedCopy,
  stepKeys,
  type TrashEntry,
  type TrashManifest,
  type TrashMember,
  type TrashTag,
} from "./records.store.ts";

type ManifestTask = Pick<TrashMember, "digest" | "role" | "formerSubject"> & {
  readonly type: "manifest";
  /** The number of its children that are done. */
  readonly done: number;
};

type Task =
  | ManifestTask
  | { readonly type: "tag"; readonly digest: Digest; readonly tag: Tag }
  | { readonly type: "tags"; readonly digest: Digest; readonly after?: Tag | undefined }
  | {
      readonly type: "referrers" | "former";
      readonly digest: Digest;
      readonly after?: Digest | undefined;
    };

export interface Walk {
  /** A stack. */
  readonly tasks: Task[];
  readonly members: Record<TrashMember["role"], number>;
  /** The number of members whose accessories have been queued. */
  searched: number;
  /** How many of the accessories are eStargz copies. */
  copies?: number;
}

export interface EntryWriter {
  readonly transaction: Transaction;
  readonly repository: RepositoryName;
  readonly entry: TrashEntry;
}

interface Walker extends EntryWriter {
  readonly walk: Walk;
  /** The artifact's own manifest, if this transaction has read it already. */
  readonly root?: TrashManifest | undefined;
}

const page = 64;

export function startWalk(digest: Digest): Walk {
  const members = { root: 0, child: 0, accessory: 0 };
  return { tasks: [{ type: "manifest", digest, role: "root", done: 0 }], members, searched: 0 };
}

const sizeOf = ({ members }: Walk) => members.root + members.child + members.accessory;

export function isWalkDone(walk: Walk): boolean {
  return walk.tasks.length === 0 && walk.searched === sizeOf(walk);
}

/** Does one transaction's share of the walk. Returns an upper bound of the keys that it wrote. */
export async function advanceWalk(walker: Walker): Promise<number> {
  let keys = 0;
  while (keys < stepKeys && !isWalkDone(walker.walk)) {
    // A task that only reads counts too, which bounds the transaction's age.
    keys += 1;
    try {
      keys += await runTask(walker, walker.walk.tasks.pop());
    } catch (error) {
      // A damaged record cannot be restored, and must not prevent the deletion.
      if (!isUnreadable(error)) throw error;
    }
  }
  return keys;
}

const accessory = (digest: Digest, formerSubject?: Digest): Task => {
  return { type: "manifest", digest, role: "accessory", formerSubject, done: 0 };
};

async function runTask(walker: Walker, task: Task | undefined): Promise<number> {
  const { transaction, repository, walk } = walker;
  if (task === undefined) return queueAccessories(walker);
  if (task.type === "manifest") return copyManifest(walker, task);
  const { digest } = task;
  if (task.type === "tag") {
    if (!(await isMember(walker, digest))) return 0;
    return 2 * (await copyTags(walker, digest, [task.tag]));
  }
  if (task.type === "tags") {
    if (!(await isMember(walker, digest))) return 0;
    const of = { repository, digest };
    const range = manifestTags.range(of, task.after && { ...of, tag: task.after });
    const tags = (await manifestTags.scanIds(transaction, range, { limit: page })).map(
      ({ tag }) => tag,
    );
    if (tags.length === page) walk.tasks.push({ ...task, after: tags.at(-1) });
    return 2 * (await copyTags(walker, digest, tags));
  }
  const isFormer = task.type === "former";
  const index = isFormer ? formerAccessories : referrerRecords;
  const of = { repository, subject: digest };
  const range = index.range(of, task.after && { ...of, digest: task.after });
  const found = (await index.scanIds(transaction, range, { limit: page })).map((id) => id.digest);
  if (found.length === page) walk.tasks.push({ ...task, after: found.at(-1) });
  for (const each of found) {
    if (isFormer) walk.tasks.push(accessory(each, digest));
    // Only a referrer loses its own tags when its subject is deleted.
    else if (each !== walker.entry.digest)
      walk.tasks.push({ type: "tags", digest: each }, accessory(each));
  }
  return 0;
}

async function queueAccessories({ transaction, repository, entry, walk }: Walker): Promise<0> {
  const member = await entryMembers.get(transaction, { ...entry, position: walk.searched++ });
  if (member === null) return 0;
  const { digest } = member;
  walk.tasks.push({ type: "former", digest }, { type: "referrers", digest });
  const [copy, attached] = await Promise.all([
    findCopy(transaction, { repository, digest }),
    accessoryTagsOf(transaction, { repository, digest }),
  ]);
  if (copy !== null) walk.tasks.push(accessory(copy));
  for (const each of attached) {
    if (each.digest === entry.digest) continue;
    walk.tasks.push({ type: "tag", digest: each.digest, tag: each.tag }, accessory(each.digest));
  }
  return 0;
}

export async function isMember(
  { transaction, entry }: EntryWriter,
  digest: Digest,
): Promise<boolean> {
  return entriesByMember.has(transaction, { ...entry, digest });
}

/** Queues a page of the manifest's children or, after the last page, makes it a member. */
async function copyManifest(walker: Walker, task: ManifestTask): Promise<number> {
  const { transaction, repository, entry, walk } = walker;
  const { digest, role, formerSubject, done } = task;
  const of = { repository, digest };
  const indexed = entriesByMember.key({ ...entry, digest });
  const known = role === "root" ? walker.root : undefined;
  const checked = known ? [] : [indexed, manifestLinks.key({ repository, digest })];
  const [value, copied, link] = await transaction.getMany([
    manifestOutlines.key(digest),
    ...checked,
  ]);
  if (!value || copied || link === null) return 0;
  const outline = manifestOutlines.decode(value);
  if (done < outline.children.length) {
    walk.tasks.push({ ...task, done: done + page });
    for (const child of outline.children.slice(done, done + page)) {
      walk.tasks.push({
        type: "manifest",
        digest: child,
        role: role === "root" ? "child" : role,
        done: 0,
      });
    }
    return 0;
  }
  const [manifest, blobs, sbom, wasScanned, origin] = await Promise.all([
    known ?? readTrashManifest(transaction, of),
    heldBlobs(transaction, of, outline),
    sbomRecords.readable.get(transaction, of),
    scanRecords.has(transaction, of),
    copyOrigins.get(transaction, of),
  ]);
  const member: TrashMember = {
    ...manifest,
    role,
    blobs,
    formerSubject,
    origin: origin ?? undefined,
    sbom: sbom ?? undefined,
    wasScanned,
  };
  entryMembers.put(transaction, { ...entry, position: sizeOf(walk) }, member);
  entriesByMember.put(transaction, { ...entry, digest }, role);
  // Like a push, this transaction saw the content in use, so the delete phase will see the references.
  for (const key of holdKeys(entry, member)) transaction.put(key, empty.encode(true));
  walk.members[role] += 1;
  if (isAttachedCopy(member)) walk.copies = (walk.copies ?? 0) + 1;
  return 3 + blobs.length;
}

export async function readTrashManifest(reader: Reader, of: ManifestOf): Promise<TrashManifest> {
  const { repository, digest } = of;
  const [[link, pulledMs], labelIds] = await Promise.all([
    readBatch(reader, [manifestLinks.at(of), pullTimes.readable.at(of)]),
    labelIdsOf(reader, of),
  ]);
  if (link === null) throw new IoError("corrupt", `manifest ${repository}@${digest} is missing`);
  return { ...link, digest, pulledMs: pulledMs || null, labelIds };
}

/** Copies the tags that point at the digest. Returns how many of them are new to the entry. */
export async function copyTags(
  writer: EntryWriter,
  digest: Digest,
  tags: readonly Tag[],
): Promise<number> {
  const { transaction, repository, entry } = writer;
  if (tags.length === 0) return 0;
  const { records, times, copies } = await getGroups(transaction, {
    records: tags.map((tag) => tagRecords.key({ repository, tag })),
    times: tags.map((tag) => manifestTags.key({ repository, digest, tag })),
    copies: tags.map((tag) => entryTags.key({ ...entry, digest, tag })),
  });
  let added = 0;
  for (const [index, tag] of tags.entries()) {
    const [record = null, time = null] = [records[index], times[index]];
    if (record === null || time === null || copies[index] !== null) continue;
    const row = readable(time, manifestTags.decode);
    const knownMs = row?.pushedMs ?? entry.pushedMs;
    const { pushedMs = knownMs, tagVersion = knownMs } = readable(record, tagRecords.decode) ?? {};
    putEntryTag(writer, {
      tag,
      digest,
      pushedMs,
      tagVersion,
      pulledMs: row?.pulledMs ?? null,
    });
    added += 1;
  }
  return added;
}

export function putEntryTag({ transaction, entry }: EntryWriter, tag: TrashTag): void {
  entryTags.put(transaction, { ...entry, ...tag }, tag);
  entriesByTag.put(transaction, { ...entry, tag: tag.tag }, true);
}
