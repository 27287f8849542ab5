// Creates and moves the tags of a manifest push.

import { isFuture } from "@sampan/env/deadlines";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag, TagState } from "@sampan/oci/model";
import { isNewerTagState, tagVersionAheadMsMax } from "@sampan/oci/model";
import { byPush, type Cause, projectRecords, readable, type Values } from "../../base/index.ts";
import { readImmutableTags, type TagImmutable } from "../immutability/immutable-tags.store.ts";
import { noteTagRemoval } from "../manifests/artifact-visibility.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import type { CopyOrigin } from "../manifests/lazy-copies.ts";
import { type TagRecord, tagRecords } from "../manifests/manifest-records.ts";
import { type CarriedTag, carriedTagOf, type WithOrigin } from "../manifests/push-origin.ts";
import { recordTagChange } from "../tag-history/changes.store.ts";
import { recordTagLoss } from "./accessory-tags.ts";
import { baseTagOf, resolveLazyTag } from "./lazy-tags.ts";
import { mergeStamps, type WriteStamp } from "./tag-ages.core.ts";
import { deleteTagRow } from "./tag-rows.ts";
import { manifestTags, putTagPulls } from "./tag-times.ts";
import {
  mayBeBehindReplica,
  nextTagVersion,
  readTagState,
  type TagName,
  tagStateOf,
  tombstoneKey,
  tombstones,
} from "./tag-versions.ts";
import { putTag } from "./tags.ts";

export interface TagsPush extends WithOrigin {
  readonly repository: RepositoryName;
  readonly tags: readonly Tag[];
  readonly digest: Digest;
  readonly manifest: { readonly mediaType: string };
  /** Size of the manifest. */
  readonly bytes: number;
  readonly actor: string;
  readonly cause?: Cause | undefined;
  readonly nowMs: number;
  readonly stamp?: WriteStamp | undefined;
}

/** The stored values of the push's tags, in the order of `tags`. */
export interface StoredTags {
  readonly tags: Values;
  readonly tombstones: Values;
}

function stateAt(stored: StoredTags, index: number): TagState | null {
  return tagStateOf(stored.tags[index] ?? null, stored.tombstones[index] ?? null);
}

/** Returns true if the push carries a version and would replace a newer state of one of its tags. */
export function isPushSuperseded(push: TagsPush, stored: StoredTags): boolean {
  const { digest, origin } = push;
  const version = origin?.type === "replication" ? origin.tagVersion : undefined;
  if (version === undefined) return false;
  return push.tags.some((_, index) => {
    const state = stateAt(stored, index);
    if (state?.digest === null && isFromWrongClock(push, stored.tombstones[index])) return false;
    return state?.digest !== digest && !isNewerTagState({ version, digest }, state);
  });
}

/** A tombstone from a clock that was ahead would refuse every push until that time. */
function isFromWrongClock({ origin, stamp, nowMs }: TagsPush, value?: Uint8Array | null): boolean {
  const tombstone = readable(value, tombstones.decode);
  if (tombstone === null) return false;
  if (tombstone.version > nowMs + tagVersionAheadMsMax) return true;
  const pushedMs = origin?.type === "replication" ? origin.pushedMs : undefined;
  if (pushedMs === undefined || tombstone.seen?.pushesMs.includes(pushedMs)) return false;
  // This clock has gone back since the deletion. It is right now, unless the sender's is ahead of it.
  return isFuture(tombstone.deletedMs, nowMs) && !isFuture(pushedMs, stamp?.latestMs ?? 0);
}

/**
 * Returns the tags that a user pushed later than the write that is being replicated. It raises their
 * versions above that write's, so that they win at every other site too.
 */
export async function raiseLaterTags(
  transaction: Transaction,
  { repository, tags, digest, origin }: TagsPush,
  stored: StoredTags,
): Promise<Tag[]> {
  if (origin?.type !== "replication") return [];
  const raised: Tag[] = [];
  for (const [index, tag] of tags.entries()) {
    const own = readable(stored.tags[index] ?? null, tagRecords.decode);
    if (own === null || own.digest === digest || origin.losesTo?.(own) !== true) continue;
    const tagVersion = Math.max(own.tagVersion, origin.tagVersion ?? 0) + 1;
    const outline = await manifestOutlines.readable.get(transaction, own.digest);
    const name = { repository, tag };
    await deleteTagRow(transaction, name, own);
    await rewriteTag(transaction, name, { ...own, tagVersion }, outline?.isAccessory === true);
    raised.push(tag);
  }
  return raised;
}

/**
 * Returns the first immutable tag that the push would move, or whose name `TAG-esgz` it would take. `values`
 * are the current tag records and `rules` are those of the project's immutability rules and the minimums.
 */
export async function immutableAmong(
  transaction: Transaction,
  push: TagsPush,
  values: Values,
  rules: Values,
): Promise<TagImmutable | null> {
  for (const tag of push.tags) {
    if (await isImmutableLazyTag(transaction, push.repository, tag, rules))
      return { code: "tag-immutable", tag };
  }
  const moved = push.tags.filter((_, index) => {
    const value = values[index] ?? null;
    return value !== null && tagRecords.decode(value).digest !== push.digest;
  });
  if (moved.length === 0) return null;
  const tag = moved.find((await readImmutableTags(transaction, push.repository, rules)).has);
  return tag === undefined ? null : { code: "tag-immutable", tag };
}

/** Returns true if the name stands for the eStargz copy of an immutable tag. Other names cost no read. */
export async function isImmutableLazyTag(
  reader: Reader,
  repository: RepositoryName,
  name: Tag,
  rules?: Values,
): Promise<boolean> {
  const lazy = await resolveLazyTag(reader, repository, name);
  return lazy !== null && (await readImmutableTags(reader, repository, rules)).has(lazy.base);
}

/**
 * Returns true if replication is bringing back one of this registry's own copies, which another registry
 * stores under a real tag. Here that tag would hide the copies of later images.
 */
export async function isEchoOfCopy(
  reader: Reader,
  { repository, tags, cause }: TagsPush,
  origin: CopyOrigin | null,
): Promise<boolean> {
  if (origin?.isPushed !== false || cause?.type !== "replication") return false;
  for (const tag of tags.flatMap((name) => baseTagOf(name) ?? [])) {
    if ((await readTagState(reader, { repository, tag })) !== null) return true;
  }
  return false;
}

export interface TagChanges {
  /** The tags that were created or moved. */
  readonly moved: readonly Tag[];
  /** The tags that already pointed at the manifest and got the version or time of the push. */
  readonly raised: readonly Tag[];
}

/** Points the tags at the manifest. */
export async function moveTags(
  transaction: Transaction,
  push: TagsPush,
  stored: StoredTags & { readonly project: Uint8Array },
  isAccessory: boolean,
): Promise<TagChanges> {
  const { repository, digest, actor, cause = byPush, nowMs: atMs } = push;
  const { mediaType } = push.manifest;
  const moved: Tag[] = [];
  const raised: Tag[] = [];
  for (const [index, tag] of push.tags.entries()) {
    const value = stored.tags[index] ?? null;
    const before = value === null ? null : tagRecords.decode(value);
    const carried = carriedTagOf(push, index, before);
    const tagVersion = carried.tagVersion ?? nextTagVersion(stateAt(stored, index), push.nowMs);
    const { pushedMs = push.nowMs, isReplicated = false } = carried;
    const record = {
      digest,
      mediaType,
      bytes: push.bytes,
      pushedMs,
      isReplicated,
      stamp: push.stamp,
    };
    if (before?.digest === digest) {
      // A user's repeated push must replace a lost one at the replicas, so it gets a new version.
      const isRenewed =
        (carried.tagVersion ?? carried.pushedMs) === undefined &&
        (await mayBeBehindReplica(transaction, before.tagVersion));
      if (!isRenewed && !updatesTag(carried, before)) continue;
      // A write that comes back with a higher version keeps its author and its age.
      const isEcho =
        push.origin?.type === "replication" && push.origin.pushedMs === before.pushedMs;
      const stamp = isEcho ? before.stamp : mergeStamps(before.stamp, push.stamp);
      const rewritten = { ...(isRenewed || isEcho ? before : record), tagVersion, stamp };
      await deleteTagRow(transaction, { repository, tag }, before);
      await rewriteTag(transaction, { repository, tag }, rewritten, isAccessory);
      raised.push(tag);
      continue;
    }
    if (before !== null) await deleteTagRow(transaction, { repository, tag }, before);
    putTag(transaction, { repository, tag }, { ...record, tagVersion }, isAccessory);
    const projectId = projectRecords.decode(stored.project).id;
    const change = { projectId, repository, tag, digest, previous: before, actor, cause, atMs };
    recordTagChange(transaction, change);
    if (stored.tombstones[index] !== null) transaction.delete(tombstoneKey({ repository, tag }));
    if (before !== null) {
      manifestTags.delete(transaction, { repository, digest: before.digest, tag });
      await recordTagLoss(transaction, repository, { ...before, tag });
      await noteTagRemoval(transaction, { repository, digest: before.digest }, tag);
    }
    moved.push(tag);
  }
  return { moved, raised };
}

/** Returns true if a push of the digest that the tag already has corrects its version or push time. */
function updatesTag({ tagVersion, pushedMs }: CarriedTag, stored: TagRecord): boolean {
  if (tagVersion === undefined) return pushedMs !== undefined && pushedMs !== stored.pushedMs;
  if (tagVersion !== stored.tagVersion) return tagVersion > stored.tagVersion;
  return pushedMs !== undefined && pushedMs < stored.pushedMs;
}

/** Replaces the records of a tag that keeps its digest, and therefore its pull time. */
async function rewriteTag(
  transaction: Transaction,
  name: TagName,
  record: TagRecord,
  isAccessory: boolean,
) {
  const { repository, tag } = name;
  const { digest } = record;
  const row = await manifestTags.readable.get(transaction, { repository, digest, tag });
  const pulledMs = row?.pulledMs ?? null;
  putTag(transaction, name, record, isAccessory);
  if (pulledMs === null) return;
  await putTagPulls(transaction, [{ repository, tags: new Map([[tag, { digest, pulledMs }]]) }]);
}
