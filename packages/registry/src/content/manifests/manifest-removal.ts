// Removes the records of one manifest or tag. Content and blobs stay until garbage collection finds
// them unreferenced. Requests use artifacts/deletion, which adds the rules for indexes and accessories.

import type { Result } from "@sampan/env";
import { err, IoError, ok } from "@sampan/env";
import type { Key, Store, Transaction } from "@sampan/kv/txn";
import { transactionKeysMax } from "@sampan/kv/txn";
import type { Digest, RepositoryName, SeenPushes, Tag } from "@sampan/oci/model";
import { isNewerTagState } from "@sampan/oci/model";
import {
  type Attempt,
  type Body,
  byUser,
  type CommitFailure,
  createOutbox,
  ignoreUnreadable,
  policyMinimums,
  projectOf,
  projectRecords,
  proxyCacheActor,
  readable,
  runTransaction,
  unlessDone,
} from "../../base/index.ts";
import { heldBlobs } from "../blobs/manifest-blobs.ts";
import { adoptBlobs } from "../blobs/optional-blobs.ts";
import { markHeldLinks } from "../gc/mark-phase.store.ts";
import { awaitedBlobs, childBucketKey, type DeletionOrigin, repushes } from "../gc/tables.ts";
import { addWork, type LinkItem, type WorkItem } from "../gc/work-queue.ts";
import {
  findImmutable,
  immutableRules,
  readImmutableTags,
  type TagImmutable,
} from "../immutability/immutable-tags.store.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import { type Named, refundQuota, sizedBlobs } from "../quotas/quota-charge.store.ts";
import { noteCount, quotaRecords } from "../quotas/tables.store.ts";
import { referenceRows } from "../references.ts";
import { deleteManifestRecords } from "../tables.ts";
import { recordTagChange } from "../tag-history/changes.store.ts";
import { forgetFormerSubjects, recordTagLoss } from "../tags/accessory-tags.ts";
import { isOwnWrite } from "../tags/tag-ages.core.ts";
import { deleteTagRow } from "../tags/tag-rows.ts";
import { manifestTags } from "../tags/tag-times.ts";
import {
  deletionVersion,
  putTombstones,
  readTagState,
  seenByUser,
  type TagSuperseded,
  tagStateOf,
} from "../tags/tag-versions.ts";
import { listTagsOf } from "../tags/tags.ts";
import {
  type Capture,
  type Captured,
  capture,
  type DeletingProject,
  findProjectOf,
  howDeleted,
} from "../trash/entries/capture.store.ts";
import { hiddenChildrenMax, noteTagRemoval, relistChildren } from "./artifact-visibility.ts";
import { manifestOutlines, type Outline } from "./content-records.ts";
import { copyOrigins, copyRemovedDetails, findOrigin, originIn } from "./lazy-copies.ts";
import { chartRows, isChart } from "./list-rows.ts";
import {
  describeManifest,
  manifestLinks,
  referrerRecords,
  type TagRecord,
  tagRecords,
} from "./manifest-records.ts";
import { deletePushTime, salvagePushTime } from "./push-times.ts";
import { repairTag, type Salvaged } from "./salvage.ts";

interface DeletionStep extends DeletionOrigin {
  readonly repository: RepositoryName;
  /** The recycle bin may have it already, in the entry of an artifact that an earlier step deleted. */
  readonly isDependant?: boolean;
}

export interface ManifestDeletion extends DeletionStep {
  readonly digest: Digest;
  /** Deletes the manifest even if it has immutable tags; the caller has already checked them. */
  readonly evenImmutable?: boolean;
  /** Stands in for its unreadable records. The recycle bin then gets no copy. */
  readonly salvaged?: Salvaged | undefined;
  /** Runs in the transaction that removes the manifest. */
  readonly onUnlink?: (transaction: Transaction, outline: Outline) => Promise<void>;
  /** The caller marks the links of many deletions together, which keeps the collector's queue short. */
  readonly marksLater?: boolean;
  /** Runs in the deleting transaction if it leaves work to the mark phase of garbage collection. */
  readonly onQueue?: (transaction: Transaction) => Promise<void>;
}

export type ManifestDeletionFailure = { readonly code: "manifest-unknown" } | TagImmutable;

/**
 * The most tags deleted in the same transaction as their manifest. More are deleted first, in
 * pages.
 */
export const tagsTogetherMax = 256;
/** The keys of a transaction that are left for references, tags and the recycle bin. */
const keysMax = transactionKeysMax - 670;
/** A tag's records, tombstones, history, event and copy in the recycle bin. */
const keysPerTag = 11;

/**
 * Removes the manifest from the repository, with its tags, labels, references and referrer entry.
 * The children of an index stay. This takes one transaction, unless the manifest has hundreds of
 * tags: those are deleted first, a page at a time, each with its own event.
 */
export async function deleteManifest(
  store: Store,
  what: ManifestDeletion,
): Promise<Result<null, ManifestDeletionFailure | CommitFailure>> {
  const deleted = await deleteManifestUnless(store, what, async () => false);
  return deleted.ok ? ok(null) : deleted;
}

type IsNeeded = (transaction: Transaction) => Promise<boolean>;

/**
 * Like `deleteManifest`, but returns false and keeps the manifest if `isNeeded` returns true in the
 * transaction.
 */
export async function deleteManifestUnless(
  store: Store,
  what: ManifestDeletion,
  isNeeded: IsNeeded,
): Promise<Result<boolean, ManifestDeletionFailure | CommitFailure>> {
  const met: Met = { contested: [] };
  for (;;) {
    const step = await runTransaction<Step, ManifestDeletionFailure | CommitFailure>(
      store,
      (transaction, attempt) => deleteStep(transaction, { ...what, isNeeded, met }, attempt),
    );
    if (!step.ok) return step;
    if (step.value !== "more") return ok(step.value === "done");
  }
}

/** What the previous attempt found. It only decides which locks a retry waits for. */
interface Met {
  contested: Key[];
}

/** `more` means that only a page of the manifest's tags was deleted, or of its entry written. */
type Step = "done" | "more" | "needed";
type StepResult = Result<Step, ManifestDeletionFailure>;

async function deleteStep(
  transaction: Transaction,
  what: ManifestDeletion & { readonly met: Met; readonly isNeeded: IsNeeded },
  attempt: Attempt,
): Promise<StepResult | Result<never, CommitFailure>> {
  if (attempt.isRetry) await transaction.lock(what.met.contested, { hot: true });
  const freed: WorkItem[] = [];
  const heldLinks: LinkItem[] = [];
  // A mark conflicts with uploads of the blob, so a retry leaves it to a later transaction.
  const released = attempt.isRetry || what.marksLater ? { freed } : { freed, heldLinks };
  const step = await deleteManifestIn(transaction, what, released);
  freed.push(...(await markHeldLinks(transaction, heldLinks, what.nowMs)));
  if (freed.length > 0) await what.onQueue?.(transaction);
  addWork(transaction, "freed", {
    atMs: what.nowMs,
    items: freed,
    isUrgent: what.isPermanent === true,
  });
  if (!attempt.mayBeDone || (step.ok && step.value !== "needed")) return step;
  // A refusal would promise that nothing has changed, but the manifest may have been pushed again since.
  return !step.ok && step.error.code === "manifest-unknown"
    ? ok("done")
    : err({ code: "undetermined" });
}

/** What deleted manifests referenced. */
export interface Released {
  /** The caller must queue these for garbage collection. */
  readonly freed: WorkItem[];
  /** If given, it takes the links to blobs that the recycle bin holds, for `markHeldLinks`. */
  readonly heldLinks?: LinkItem[];
}

/** Deletes a manifest in the caller's transaction, which may delete several. Appends to `released`. */
export async function deleteManifestIn(
  transaction: Transaction,
  what: ManifestDeletion & { readonly isNeeded: IsNeeded; readonly met?: Met },
  released: Released,
): Promise<StepResult> {
  const { repository, digest, met = { contested: [] } } = what;
  const project = projectOf(repository);
  if (project === null) return err({ code: "manifest-unknown" });
  const [link = null, pull = null, outline = null, quota = null, tie = null, ...rules] =
    await transaction.getMany([
      manifestLinks.key({ repository, digest }),
      pullTimes.key({ repository, digest }),
      manifestOutlines.key(digest),
      quotaRecords.key(project),
      copyOrigins.key(what),
      immutableRules.key(project),
      policyMinimums.key(null),
    ]);
  const references =
    what.salvaged?.outline ??
    (link === null || outline === null ? null : manifestOutlines.decode(outline));
  // Indexes with the same children lock all of them, so a retry need only wait for the first.
  const [child] = references?.children ?? [];
  met.contested = [
    ...(quota === null ? [] : [quotaRecords.key(project)]),
    ...(child === undefined ? [] : [manifestLinks.key({ repository, digest: child })]),
  ];
  if (link === null) return err({ code: "manifest-unknown" });
  if (await what.isNeeded(transaction)) return ok("needed");
  const immutable = what.evenImmutable
    ? null
    : await readImmutableTags(transaction, repository, rules);
  const immutableTag = immutable && (await findImmutable(transaction, what, immutable));
  if (immutableTag !== null) return err(immutableTag);
  const limit = tagsTogetherMax + 1;
  const tags = await listTagsOf(transaction, repository, { digest, limit });
  const spareKeys =
    keysMax - tags.length * keysPerTag - (references === null ? 0 : keysOf(references));
  const onlyTags = tags.length === limit || (tags.length > 0 && spareKeys < 0);
  const step = { ...what, project: await findProjectOf(transaction, repository) };
  const kind = onlyTags ? "tag" : "artifact";
  const origin = originIn(tie);
  const isGenerated = origin?.isPushed === false && tags.length === 0;
  // An eStargz copy can be made again. A purge of its original would miss an entry of its own.
  const needsNoEntry = isGenerated && (await findOrigin(transaction, what)) !== null;
  const kept =
    what.salvaged || needsNoEntry
      ? "done"
      : await keep(transaction, step, { kind, tags, spareKeys: Math.max(0, spareKeys) });
  if (kept === "unfinished") return ok("more");
  await removeTags(transaction, step, tags);
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  if (onlyTags) {
    for (const tag of tags) outbox.add({ type: "tag.deleted", repository, digest, tag });
    await noteTagRemoval(transaction, what, tags[0] as Tag);
    return ok("more");
  }
  if (references === null)
    throw new IoError("corrupt", `the reference list of manifest ${digest} is missing`);
  await what.onUnlink?.(transaction, references);
  const held = await heldBlobs(transaction, what, references);
  await unlinkManifest(transaction, what, { outline: references, held });
  const links = held.map((blob): LinkItem => ({ kind: "link", repository, digest: blob }));
  // Content that the recycle bin holds is queued when its entry is removed.
  if (kept === "held") (released.heldLinks ?? released.freed).push(...links);
  else released.freed.push({ kind: "content", digest }, ...links);
  await relistChildren(transaction, repository, references.children);
  await forgetFormerSubjects(transaction, what);
  await deleteManifestRecords(transaction, what);
  if (quota !== null) {
    const { bytes } = describeManifest(link);
    const sized = await sizedBlobs(transaction, held).catch(ignoreUnreadable);
    // The refund lacks the sizes that are unreadable.
    if (sized === null || what.salvaged) noteCount(transaction, project);
    const blobs = sized ?? [];
    const named: Named[] = [{ kind: "content", digest, bytes }, ...blobs];
    await refundQuota(transaction, { project, repository, value: quota, named, nowMs: what.nowMs });
  }
  // After the refund, because a manifest that takes over a blob is charged for it.
  await adoptBlobs(transaction, links);
  if (what.salvaged) {
    await salvagePushTime(transaction, { repository, digest, pushedMs: what.salvaged.pushedMs });
  } else {
    const listed = { repository, digest, link: manifestLinks.decode(link), pull };
    await deletePushTime(transaction, listed);
    if (isChart(listed.link)) chartRows.delete(transaction, listed);
  }
  const how = howDeleted(what, step.project);
  if (!isGenerated) outbox.add({ type: "artifact.deleted", repository, digest, tags, ...how });
  if (origin !== null) {
    const change = {
      name: `${repository}@${origin.original}`,
      details: `${copyRemovedDetails} ${digest}`,
    };
    outbox.add({ type: "managed", resource: "artifact", operation: "update", project, ...change });
  }
  return ok("done");
}

/** A hidden child is also locked and listed again. */
function keysOf({ blobs, children, optionalBlobs = [] }: Outline): number {
  const perChild = children.length <= hiddenChildrenMax ? 9 : 1;
  return blobs.length + optionalBlobs.length + children.length * perChild;
}

type InProject = DeletionStep & {
  readonly digest: Digest;
  readonly project: DeletingProject | null;
};

async function keep(
  transaction: Transaction,
  what: InProject,
  removed: Pick<Capture, "kind" | "tags" | "spareKeys">,
): Promise<Captured> {
  const { project, cause = byUser } = what;
  if (!project?.hasTrash || what.isPermanent === true) return "done";
  return capture(transaction, { ...what, ...project, ...removed, cause });
}

export function recordTagDeletion(
  transaction: Transaction,
  { project, repository, actor, nowMs, cause = byUser }: InProject,
  tag: Tag,
  previous: TagRecord | null,
): void {
  if (project === null) return;
  const change = { repository, tag, digest: null, previous, actor, cause, atMs: nowMs };
  recordTagChange(transaction, { ...change, projectId: project.projectId });
}

async function unlinkManifest(
  transaction: Transaction,
  { repository, digest }: ManifestDeletion,
  { outline, held }: { readonly outline: Outline; readonly held: readonly Digest[] },
): Promise<void> {
  const { subject, children, optionalBlobs = [] } = outline;
  const by = { repository, manifest: digest };
  for (const blob of held) referenceRows.delete(transaction, { digest: blob, kind: "blob", ...by });
  // Only the keys that exist are deleted, or an index of many blobs would exceed a transaction.
  const keys = [
    ...children.map((child) => referenceRows.key({ digest: child, kind: "child", ...by })),
    ...optionalBlobs.map((blob) => awaitedBlobs.key({ blob, repository, manifest: digest })),
  ];
  const values = optionalBlobs.length === 0 ? [] : await transaction.getMany(keys);
  for (const [index, key] of keys.entries()) if (values[index] !== null) transaction.delete(key);
  // Conflicts with the push of an index that has too many children to lock each one.
  await transaction.lock([childBucketKey(repository, digest)]);
  repushes.delete(transaction, { repository, digest });
  referenceRows.delete(transaction, { digest, kind: "content", repository });
  if (subject !== null) referrerRecords.delete(transaction, { repository, subject, digest });
  manifestLinks.delete(transaction, { repository, digest });
  pullTimes.delete(transaction, { repository, digest });
}

interface TagOf {
  readonly repository: RepositoryName;
  readonly digest: Digest;
  readonly tag: Tag;
}

async function removeTag(
  transaction: Transaction,
  { repository, digest, tag }: TagOf,
  record: { readonly pushedMs: number } | null,
): Promise<void> {
  await deleteTagRow(transaction, { repository, tag }, record);
  tagRecords.delete(transaction, { repository, tag });
  manifestTags.delete(transaction, { repository, digest, tag });
}

/**
 * An eviction leaves no tombstone, which replication would copy as a deletion. The actor identifies it,
 * because a deletion that is resumed after a crash keeps the actor.
 */
function isEviction(actor: string): boolean {
  return actor === proxyCacheActor;
}

async function removeTags(
  transaction: Transaction,
  what: InProject,
  tags: readonly Tag[],
): Promise<void> {
  const { repository, digest, actor, nowMs } = what;
  if (tags.length === 0) return;
  const values = await transaction.getMany(tags.map((tag) => tagRecords.key({ repository, tag })));
  const tombstones = tags.map((tag, index) => {
    const value = values[index] ?? null;
    const record = readable(value, tagRecords.decode);
    recordTagDeletion(transaction, what, tag, record);
    const version = deletionVersion(tagStateOf(value, null));
    return { repository, tag, version, deletedMs: nowMs, seen: seenByUser(record) };
  });
  for (const [index, tag] of tags.entries()) {
    await removeTag(
      transaction,
      { repository, digest, tag },
      readable(values[index], tagRecords.decode),
    );
  }
  if (!isEviction(actor)) await putTombstones(transaction, tombstones);
}

export interface TagDeletion extends DeletionStep {
  readonly tag: Tag;
  /** If set, the tag is deleted only if it points at this digest. */
  readonly digest?: Digest;
  /** The version of a replicated deletion. The caller checks it against `tagVersionAheadMsMax`. */
  readonly tagVersion?: number | undefined;
  /** If set, any other push by a user of this registry stays. */
  readonly seen?: SeenPushes | undefined;
}

export type TagDeletionFailure = { readonly code: "tag-unknown" } | TagImmutable | TagSuperseded;

/** Removes the tag alone; the manifest stays. */
export function deleteTag(
  store: Store,
  what: TagDeletion,
): Promise<Result<null, TagDeletionFailure | CommitFailure>> {
  return deleteTagUnless(store, what, async () => false);
}

/** As `deleteTag`, but succeeds without a change if `isNeeded` returns true in the transaction. */
export async function deleteTagUnless(
  store: Store,
  what: TagDeletion,
  isNeeded: IsNeeded,
): Promise<Result<null, TagDeletionFailure | CommitFailure>> {
  const { repository, tag, actor, nowMs } = what;
  // The lock that a retry waits for (see `Met`). Deleting a tag of an index's child locks the
  // child.
  let manifest: Key | null = null;
  const body: Body<"more" | null, TagDeletionFailure> = async (transaction, attempt) => {
    if (attempt.isRetry && manifest !== null) await transaction.lock([manifest], { hot: true });
    const project = projectOf(repository);
    if (project === null) return err({ code: "tag-unknown" });
    const keys = [
      tagRecords.key({ repository, tag }),
      immutableRules.key(project),
      policyMinimums.key(null),
    ];
    const [stored = null, ...rules] = await transaction.getMany(keys);
    const value = await repairTag(transaction, what, stored);
    if (value === null) {
      const isRaised = await raiseTombstone(transaction, what, projectRecords.key(project));
      return isRaised || attempt.mayBeDone ? ok(null) : err({ code: "tag-unknown" });
    }
    const record = tagRecords.decode(value);
    const { digest } = record;
    manifest = manifestLinks.key({ repository, digest });
    if ((what.digest ?? digest) !== digest) return err({ code: "tag-unknown" });
    const state = { version: record.tagVersion, digest };
    const version = what.tagVersion ?? deletionVersion(state);
    if (!isNewerTagState({ version, digest: null }, state)) return err({ code: "tag-superseded" });
    const seen = what.seen ?? (what.tagVersion === undefined ? seenByUser(record) : undefined);
    const isUnseen = seen !== undefined && !seen.pushesMs.includes(record.pushedMs);
    if (isUnseen && isOwnWrite(record)) return err({ code: "tag-superseded" });
    const immutable = await readImmutableTags(transaction, repository, rules);
    if (immutable.has(tag)) return err({ code: "tag-immutable", tag });
    if (await isNeeded(transaction)) return ok(null);
    const step = { ...what, digest, project: await findProjectOf(transaction, repository) };
    const kept = await keep(transaction, step, { kind: "tag", tags: [tag], spareKeys: keysMax });
    if (kept === "unfinished") return ok("more");
    recordTagDeletion(transaction, step, tag, record);
    await removeTag(transaction, { repository, digest, tag }, record);
    if (!isEviction(actor)) {
      await putTombstones(transaction, [{ repository, tag, version, deletedMs: nowMs, seen }]);
    }
    await recordTagLoss(transaction, repository, { ...record, tag });
    await noteTagRemoval(transaction, { repository, digest }, tag);
    createOutbox(transaction, { actor, occurredMs: nowMs }).add({
      type: "tag.deleted",
      repository,
      digest,
      tag,
    });
    return ok(null);
  };
  for (;;) {
    const step = await runTransaction<"more" | null, TagDeletionFailure | CommitFailure>(
      store,
      async (transaction, attempt) => unlessDone(await body(transaction, attempt), attempt),
    );
    if (!step.ok) return step;
    if (step.value === null) return ok(null);
  }
}

/**
 * Records a replicated deletion of a tag that does not exist, so that an older write that arrives later
 * is refused. Returns false if there is nothing to record.
 */
async function raiseTombstone(
  transaction: Transaction,
  { repository, tag, actor, nowMs, tagVersion: version, seen }: TagDeletion,
  project: Key,
): Promise<boolean> {
  if (version === undefined) return false;
  const state = await readTagState(transaction, { repository, tag });
  if (!isNewerTagState({ version, digest: null }, state)) return false;
  if ((await transaction.get(project)) === null) return false;
  // Conflicts with a deletion of the project and with a push of the tag.
  await transaction.lock([project, tagRecords.key({ repository, tag })]);
  await putTombstones(transaction, [{ repository, tag, version, deletedMs: nowMs, seen }]);
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "tag.version-raised", repository, tag });
  return true;
}
