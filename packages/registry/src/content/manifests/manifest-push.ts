// Pushes a manifest in one transaction, so that the push is atomic. Pushes into a project that would
// conflict share that transaction (base/meta/group-commit.ts).
//
// Under snapshot isolation, records that a push only reads can change concurrently. Where that matters:
// - an existing manifest link is locked, to conflict with a deletion of the manifest;
// - the children of a new index are locked, to conflict with a deletion that found them unreferenced;
// - the project is locked if the repository is new, to conflict with a deletion of the project;
// - the original of an eStargz copy is locked, to conflict with its deletion and with another copy;
// - condemned blobs and content are rewritten, to conflict with garbage collection;
// - the quota record is written if the project has a limit (quota-charge.store.ts);
// - blob links and an existing repository are only read. Their deletion waits instead
//   (blob-links.ts, repositories.ts), so that pushes to one repository do not conflict.

import { assert, err, ok, type Result } from "@sampan/env";
import type { Key, Store, Transaction } from "@sampan/kv/txn";
import {
  type Digest,
  type Manifest,
  type RepositoryName,
  referrerArtifactType,
  type Tag,
} from "@sampan/oci/model";
import {
  type Attempt,
  type BlobLocation,
  type Cause,
  type CommitFailure,
  createOutbox,
  type EventSource,
  getGroups,
  live,
  type ProjectName,
  policyMinimums,
  projectOf,
  projectRecords,
  readable,
  runGrouped,
  unlessDone,
  type Values,
} from "../../base/index.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { locationOwners } from "../blobs/locations.ts";
import { availableBlobs, awaitBlob, trackOptionalBlobs } from "../blobs/optional-blobs.ts";
import { childBucketKey } from "../gc/tables.ts";
import { immutableRules, type TagImmutable } from "../immutability/immutable-tags.store.ts";
import { comparisons } from "../journal/lost-purges.store.ts";
import { noteForJournal } from "../journal/notes.store.ts";
import { sparePush } from "../journal/pushes.store.ts";
import { admissionKeys, type ProjectUnknown, refusalIn } from "../project-admission.ts";
import { pullTimes } from "../pulls/tables.store.ts";
import type { QuotaExcess } from "../quotas/quota.core.ts";
import { chargeQuota, type Named, type QuotaCharged } from "../quotas/quota-charge.store.ts";
import { noteRefusal } from "../quotas/quotas.store.ts";
import { quotaRecords } from "../quotas/tables.store.ts";
import { blobLinks, referenceRows } from "../references.ts";
import { noteImportOf } from "../repositories/imported.store.ts";
import { decodeRepository, repositoryRecords } from "../repositories/repositories.ts";
import {
  finishDeletion,
  isBeingDeleted,
  withReleasedQuota,
} from "../repositories/repository-removal.ts";
import {
  immutableAmong,
  isEchoOfCopy,
  isPushSuperseded,
  moveTags,
  raiseLaterTags,
  type TagChanges,
} from "../tags/push-tags.ts";
import type { WriteStamp } from "../tags/tag-ages.core.ts";
import { type TagSuperseded, tombstoneKey } from "../tags/tag-versions.ts";
import { isListed, unlistChildren } from "./artifact-visibility.ts";
import {
  type ManifestContent,
  manifestContents,
  manifestOutlines,
  type Outline,
  outlineOf,
} from "./content-records.ts";
import {
  copyAddedDetails,
  copyOrigins,
  mayAttach,
  originIn,
  putOrigin,
  tieCopy,
} from "./lazy-copies.ts";
import { putChartRow } from "./list-rows.ts";
import { manifestLinks, referrerRecords, tagRecords } from "./manifest-records.ts";
import { manifestInlineBytesMax } from "./manifests.ts";
import {
  convertedFromOf,
  originalPushMsOf,
  overdraftBytesOf,
  type PushOrigin,
} from "./push-origin.ts";
import { lowerPushTime, putPushTime } from "./push-times.ts";
import {
  missingDigests,
  namedBytes,
  rescueNamed,
  type SizeMismatch,
  sizeMismatch,
} from "./reference-checks.ts";
import { encodeReferrer, referrerBytesMax } from "./referrers.ts";
import { putRepush, recordRepush } from "./repeated-pushes.ts";
import { repairTag } from "./salvage.ts";

export interface ManifestPush {
  readonly repository: RepositoryName;
  /** The tags to point at the manifest, at most `pushTagsMax`. Empty for a plain push by digest. */
  readonly tags: readonly Tag[];
  /** Verified against the bytes by the caller. */
  readonly digest: Digest;
  readonly manifest: Manifest;
  /** Size of the content, in bytes. */
  readonly bytes: number;
  /** Inline up to `manifestInlineBytesMax`; otherwise a committed (durable) blob store location. */
  readonly content: ManifestContent;
  /** Absent for the push of an ordinary client. */
  readonly origin?: PushOrigin | undefined;
  /** If true, the children of an index need not be in the repository (a sparse index). */
  readonly sparse?: boolean;
  /** The user name for the audit log, or `anonymous`. */
  readonly actor: string;
  readonly source?: EventSource;
  /** The cause in the history of the tags. The default is a push. */
  readonly cause?: Cause | undefined;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
  readonly stamp?: WriteStamp | undefined;
}

/** The maximum number of tags in one push (the `tag` parameters of a PUT by digest). */
export const pushTagsMax = 64;

export interface PushedManifest {
  /** The value of the `OCI-Subject` header. The subject need not exist. */
  readonly subject: Digest | null;
  /** Set if the content was already stored at another location. The caller deletes these bytes. */
  readonly surplus: BlobLocation | null;
}

export type ManifestPushFailure =
  /** Config, layers or children that are not in the repository; foreign layers may be absent. */
  | { readonly code: "manifest-blob-unknown"; readonly digests: readonly Digest[] }
  /** The size in a descriptor differs from the size of the stored content. */
  | ({ readonly code: "size-mismatch" } & SizeMismatch)
  /** The first component of the name is missing or is not a project that takes content. */
  | ProjectUnknown
  /** The push would exceed the project's quota. */
  | ({ readonly code: "quota-exceeded" } & QuotaExcess)
  /** The tag may not be moved to another manifest. */
  | TagImmutable
  | TagSuperseded
  /** The source of a copy has been deleted, or `convertedFrom` is gone or has another eStargz copy. */
  | { readonly code: "content-unknown" }
  /** A referrer's annotations are too large for the referrers list. */
  | { readonly code: "annotations-too-large" };

/**
 * Links the manifest into the repository and points the tags at it. The first manifest creates the
 * repository. Pushing an existing manifest again succeeds. After any failure other than
 * `undetermined`, no record references the content's location.
 */
export async function putManifest(
  store: Store,
  push: ManifestPush,
): Promise<Result<PushedManifest, ManifestPushFailure | CommitFailure>> {
  const plan = planPush(push);
  if (!plan.ok) return plan;
  const pushed = await withReleasedQuota(store, push.repository, () =>
    commitPush(store, plan.value),
  );
  if (!pushed.ok && pushed.error.code === "quota-exceeded") await noteRefusal(store, push);
  return pushed;
}

/** Pushes in the caller's transaction, which may push several. */
export async function putManifestIn(
  transaction: Transaction,
  push: ManifestPush,
): Promise<Result<PushedManifest, ManifestPushFailure | AttemptFailure>> {
  const plan = planPush(push);
  const pushed = plan.ok ? await runPush(transaction, plan.value, { mayBeDone: false }) : plan;
  return pushed.ok ? resultOf(pushed.value) : pushed;
}

/** A push that loses to a later one is refused, but the winner's new version must be committed. */
type Committed = PushedManifest | TagSuperseded;

const resultOf = (done: Committed) => ("code" in done ? err(done) : ok(done));

function planPush(push: ManifestPush): Result<Plan, ManifestPushFailure> {
  assert(push.tags.length <= pushTagsMax, "the caller bounds the tags of a push");
  assert(
    push.content.type === "location" || push.content.bytes.length <= manifestInlineBytesMax,
    "the caller puts a large manifest into the blob store",
  );
  const project = projectOf(push.repository);
  if (project === null) return err({ code: "project-unknown" });
  const outline = outlineOf(push.manifest);
  const referrer = outline.subject === null ? null : encodeReferrer(push.manifest, push.bytes);
  if (referrer !== null && referrer.length > referrerBytesMax) {
    return err({ code: "annotations-too-large" });
  }
  return ok({
    push: { ...push, tags: [...new Set(push.tags)] },
    project,
    outline,
    referrer,
    met: { linked: false, limited: false },
  });
}

/** About as many keys as a push writes for the manifest, and for each of its blobs, children and tags. */
const manifestWeight = 10;
const referenceWeight = 3;

/** A deleted repository is emptied before a push revives it. */
async function commitPush(
  store: Store,
  plan: Plan,
): Promise<Result<PushedManifest, ManifestPushFailure | CommitFailure>> {
  const { push, project, outline, met } = plan;
  // A child that the index hides takes twice the keys of a blob.
  const named =
    outline.blobs.length + (outline.optionalBlobs?.length ?? 0) + 2 * outline.children.length;
  for (;;) {
    const pushed = await runGrouped(store, {
      key: quotaRecords.key(project),
      needsKey: () => met.limited,
      contested: () => contestedKeys(plan),
      // A tag's history has one row for each transaction.
      exclusive: push.tags.map((tag) => tagRecords.key({ repository: push.repository, tag })),
      weight: manifestWeight + referenceWeight * (named + push.tags.length),
      body: async (transaction, attempt) =>
        unlessDone(await runPush(transaction, plan, attempt), attempt),
    });
    if (pushed.ok) return resultOf(pushed.value);
    if (pushed.error.code !== "being-deleted") return err(pushed.error);
    const finished = await finishDeletion(store, plan.push.repository);
    if (!finished.ok) return err({ code: "contended" });
  }
}

/** The outcomes of one attempt that `commitPush` handles or passes on. */
type AttemptFailure = { readonly code: "undetermined" } | { readonly code: "being-deleted" };

interface Plan {
  readonly push: ManifestPush;
  readonly project: ProjectName;
  readonly outline: Outline;
  /** The manifest's encoded referrer record, or null if it has no subject. */
  readonly referrer: Uint8Array | null;
  /** What the previous attempt found. It only decides what a push waits for. */
  readonly met: { linked: boolean; limited: boolean };
}

/**
 * Returns the keys besides the quota that concurrent pushes contend for: the manifest link (or the
 * project, for a new manifest) and the tags.
 */
function contestedKeys({ push, project, met }: Plan): Key[] {
  const first = met.linked ? manifestLinks.key(push) : projectRecords.key(project);
  return [first, ...push.tags.map((tag) => tagRecords.key({ repository: push.repository, tag }))];
}

async function runPush(
  transaction: Transaction,
  planned: Plan,
  attempt: Pick<Attempt, "mayBeDone">,
): Promise<Result<Committed, ManifestPushFailure | AttemptFailure>> {
  const plan = await withOptionalBlobs(transaction, planned);
  const { push, outline } = plan;
  const read = await getGroups(transaction, keysOfPush(push, plan.project, outline));
  plan.met.limited = read.quota[0] !== null;
  const tags = push.tags.map((tag, index) =>
    repairTag(transaction, { repository: push.repository, tag }, read.tags[index] ?? null),
  );
  const seen = { ...read, tags: await Promise.all(tags) };
  const refusal = refusalIn(seen.project);
  if (refusal !== null) return err(refusal);
  const project = seen.project[0] as Uint8Array;
  const [repository = null] = seen.repository;
  const isCondemned = repository !== null && decodeRepository(repository).state.type !== "live";
  if (isCondemned && (await isBeingDeleted(transaction, push.repository))) {
    return err({ code: "being-deleted" });
  }
  if (
    isPushSuperseded(push, seen) ||
    (await isEchoOfCopy(transaction, push, originIn(seen.origin[0])))
  ) {
    return err({ code: "tag-superseded" });
  }
  const later = await raiseLaterTags(transaction, push, seen);
  if (later.length > 0) {
    addEvents(transaction, plan, { isNew: false, moved: [], raised: later });
    return attempt.mayBeDone ? err({ code: "undetermined" }) : ok({ code: "tag-superseded" });
  }
  const kept = await immutableAmong(transaction, push, seen.tags, seen.rules);
  if (kept !== null) return err(kept);
  const { links, blobs, children } = seen;
  const linked = seen.manifest[0] !== null;
  const named = { ...push, outline, links, blobs, children, isLinked: linked };
  const missing = await missingDigests(transaction, named);
  if (missing.length > 0) return err({ code: "manifest-blob-unknown", digests: missing });
  const mismatch = sizeMismatch(named);
  if (mismatch !== null) return err({ code: "size-mismatch", ...mismatch });

  const { origin } = push;
  const convertedFrom = convertedFromOf(push);
  const isStored = origin?.type === "copy" || origin?.type === "restore";
  if (isStored && seen.content[0] === null) return err({ code: "content-unknown" });
  if (!(await mayAttach(transaction, { ...push, convertedFrom })))
    return err({ code: "content-unknown" });
  // An earlier attempt may have committed, and the manifest and its bytes may since have been
  // deleted.
  const mayBeFreed = attempt.mayBeDone && push.content.type === "location";
  if (mayBeFreed && seen.content[0] === null) return err({ code: "undetermined" });
  plan.met.linked = linked;
  const charged = linked ? ok(null) : await chargePush(transaction, plan, seen);
  if (!charged.ok) return err({ code: "quota-exceeded", ...charged.error });
  rescueNamed(transaction, named);
  const [content = null] = seen.content;
  const surplus = putContent(transaction, planned, content);
  if (content !== null) completeOutline(transaction, planned, seen.outline[0] ?? null);
  if (linked) {
    if (push.tags.length === 0) await recordRepush(transaction, push, push.nowMs);
    await trackOptionalBlobs(transaction, push, planned.outline.optionalBlobs ?? []);
  } else {
    await createRepository(transaction, plan, repository);
    await lockChildren(transaction, plan);
    linkManifest(transaction, plan, children);
  }
  const isClaimed = await recordOrigin(transaction, push, seen);
  if (convertedFrom !== undefined) {
    if (!linked)
      await unlistChildren(transaction, { repository: push.repository, digests: outline.children });
    addCopyEvents(transaction, plan, charged.value);
    return ok({ subject: outline.subject, surplus });
  }
  await noteImportOf(transaction, push, { isNew: !linked });
  const { moved, raised } = await moveTags(
    transaction,
    push,
    { ...seen, project },
    plan.outline.isAccessory,
  );
  if (linked && moved.length > 0) {
    await transaction.lock([manifestLinks.key(push)]);
  }
  const isChanged = !linked || isClaimed || moved.length > 0;
  if (isChanged) await listManifest(transaction, plan, seen);
  const pushedMs = originalPushMsOf(push);
  if (pushedMs !== undefined && (isChanged || raised.length > 0 || push.tags.length === 0)) {
    if (origin?.type === "replication" && origin.mayBackdate)
      await lowerPushTime(transaction, { ...push, pushedMs });
    // The grace periods of garbage collection and retention count from the arrival.
    putRepush(transaction, push, push.nowMs);
  }
  // A rebuild spares an image that was pushed after its lost deletion, even if the tag has gone since.
  if (linked && seen.comparison[0] && !pushedMs) putRepush(transaction, push, push.nowMs);
  const isSpared = await sparePush(transaction, push, seen.comparison[0] ?? null);
  addEvents(transaction, plan, { isNew: !linked || isClaimed || isSpared, moved, raised });
  addQuotaWarning(transaction, plan, { tag: moved[0], charged: charged.value });
  return ok({ subject: outline.subject, surplus });
}

/** Ties a copy to its original. Returns true if the push is a user's first of a manifest that is a copy. */
async function recordOrigin(
  transaction: Transaction,
  push: ManifestPush,
  seen: Seen,
): Promise<boolean> {
  const { repository, digest } = push;
  const original = convertedFromOf(push);
  const origin = originIn(seen.origin[0]);
  if (original === undefined) {
    if (origin === null || origin.isPushed) return false;
    putOrigin(transaction, push, { ...origin, isPushed: true });
    return true;
  }
  await transaction.lock([
    manifestLinks.key({ repository, digest: original }),
    manifestLinks.key({ repository, digest }),
  ]);
  const isPushed = seen.manifest[0] !== null && (origin?.isPushed ?? true);
  tieCopy(transaction, push, { original, isPushed });
  return false;
}

/** Adds the optional blobs that the repository has to the outline's blobs: the push treats them alike. */
async function withOptionalBlobs(transaction: Transaction, plan: Plan): Promise<Plan> {
  const { blobs, optionalBlobs } = plan.outline;
  if (optionalBlobs === undefined) return plan;
  const available = await availableBlobs(transaction, plan.push.repository, optionalBlobs);
  return { ...plan, outline: { ...plan.outline, blobs: [...blobs, ...available] } };
}

/**
 * Replaces an unreadable outline, and one that lacks the optional blobs: format 2 stored none, and its
 * migration skips damaged or unreferenced content.
 */
function completeOutline(
  transaction: Transaction,
  { push, outline }: Plan,
  value: Uint8Array | null,
): void {
  const stored = readable(value, manifestOutlines.decode);
  if (
    stored !== null &&
    (outline.optionalBlobs === undefined || stored.optionalBlobs !== undefined)
  )
    return;
  manifestOutlines.put(transaction, push.digest, outline);
}

type Seen = Record<keyof ReturnType<typeof keysOfPush>, Values>;

/** Returns the keys that every push reads. */
export function keysOfPush(
  push: Pick<ManifestPush, "repository" | "digest" | "tags">,
  project: ProjectName,
  outline: Outline,
) {
  const { repository, digest } = push;
  return {
    project: admissionKeys(project),
    quota: [quotaRecords.key(project)],
    rules: [immutableRules.key(project), policyMinimums.key(null)],
    comparison: [comparisons.key(null)],
    repository: [repositoryRecords.key(repository)],
    manifest: [manifestLinks.key({ repository, digest })],
    pull: [pullTimes.key({ repository, digest })],
    origin: [copyOrigins.key(push)],
    content: [manifestContents.key(digest)],
    outline: [manifestOutlines.key(digest)],
    tags: push.tags.map((tag) => tagRecords.key({ repository, tag })),
    tombstones: push.tags.map((tag) => tombstoneKey({ repository, tag })),
    links: outline.blobs.map((blob) => blobLinks.key({ repository, digest: blob })),
    blobs: outline.blobs.map((blob) => blobRecords.key(blob)),
    children: outline.children.map((child) => manifestLinks.key({ repository, digest: child })),
  };
}

/** Charges the push to the quota. The value is null if the project has no limit. */
async function chargePush(
  transaction: Transaction,
  { push, project, outline }: Plan,
  seen: Seen,
): Promise<Result<QuotaCharged | null, QuotaExcess>> {
  const value = seen.quota[0] ?? null;
  if (value === null) return ok(null);
  const named: Named[] = [{ kind: "content", digest: push.digest, bytes: push.bytes }];
  for (const [index, digest] of outline.blobs.entries()) {
    const blob = seen.blobs[index] ?? null;
    if (blob !== null) named.push({ kind: "blob", digest, bytes: blobRecords.decode(blob).bytes });
  }
  const { repository, nowMs } = push;
  return chargeQuota(
    transaction,
    { project, repository, value, named, nowMs },
    overdraftBytesOf(push),
  );
}

/** Stores content that is new or has an unreadable record. Returns the pushed location if it is surplus. */
function putContent(
  transaction: Transaction,
  { push, outline }: Plan,
  value: Uint8Array | null,
): BlobLocation | null {
  const { digest, content } = push;
  const own = content.type === "location" ? content.location : null;
  const stored = readable(value, manifestContents.decode);
  if (stored === null) {
    if (value !== null) noteForJournal(transaction, { type: "blob", digest });
    manifestContents.put(transaction, digest, { state: live, content });
    manifestOutlines.put(transaction, digest, outline);
    if (own !== null) {
      locationOwners.put(transaction, own, { type: "manifest", digest });
    }
    return null;
  }
  if (stored.state.type !== "live") {
    manifestContents.put(transaction, digest, { ...stored, state: live });
  }
  const kept = stored.content.type === "location" ? stored.content.location : null;
  return own === kept ? null : own;
}

async function createRepository(
  transaction: Transaction,
  { push, project }: Plan,
  value: Uint8Array | null,
): Promise<void> {
  if (value !== null && decodeRepository(value).state.type === "live") return;
  await transaction.lock([projectRecords.key(project)]);
  const record = { state: live, createdMs: push.nowMs };
  repositoryRecords.put(transaction, push.repository, record);
}

/** More than any image has platforms. Each child adds a reference and a lock to the transaction. */
const lockedChildrenMax = 2_000;

/** Also locks the children that a sparse index lacks, because one may be pushed concurrently. */
async function lockChildren(transaction: Transaction, { push, outline }: Plan): Promise<void> {
  const { children } = outline;
  // A deletion also locks the bucket of its digest, and there are only 256 buckets.
  const { repository } = push;
  const keyOf = (digest: Digest) =>
    children.length > lockedChildrenMax
      ? childBucketKey(repository, digest)
      : manifestLinks.key({ repository, digest });
  await transaction.lock(children.map(keyOf));
}

function linkManifest(transaction: Transaction, plan: Plan, children: Values): void {
  const { push, outline, referrer } = plan;
  const { repository, digest, manifest } = push;
  manifestLinks.put(transaction, push, {
    mediaType: manifest.mediaType,
    bytes: push.bytes,
    pushedMs: originalPushMsOf(push) ?? push.nowMs,
    totalBytes: push.bytes + namedBytes(manifest, outline, children),
    artifactType: referrerArtifactType(manifest),
    presence: push.origin?.type === "restore" ? push.origin.presence : [push.nowMs],
  });
  const refer = (to: Digest, kind: "blob" | "child") =>
    referenceRows.put(transaction, { digest: to, kind, repository, manifest: digest }, true);
  for (const blob of outline.blobs) refer(blob, "blob");
  const held = new Set(outline.blobs);
  for (const [index, child] of outline.children.entries()) {
    if (children[index] !== null || !held.has(child)) refer(child, "child");
  }
  for (const blob of outline.optionalBlobs ?? []) {
    if (!held.has(blob)) awaitBlob(transaction, push, blob);
  }
  referenceRows.put(transaction, { digest, kind: "content", repository }, true);
  if (referrer !== null && outline.subject !== null) {
    transaction.put(
      referrerRecords.key({ repository, subject: outline.subject, digest }),
      referrer,
    );
  }
}

/** Updates the artifact list for the manifest and, if it is a new index, for its children. */
async function listManifest(transaction: Transaction, plan: Plan, seen: Seen): Promise<void> {
  const { push, outline } = plan;
  const { repository, digest } = push;
  const isNew = seen.manifest[0] === null;
  // A new link is read from the transaction's own writes.
  const link =
    seen.manifest[0] ?? (await transaction.get(manifestLinks.key({ repository, digest }))); // tidy: stands in for bytes of the batch
  assert(link !== null, "the push has linked the manifest");
  const listed = {
    repository,
    digest,
    link: manifestLinks.decode(link),
    pull: seen.pull[0] ?? null,
  };
  const isArtifact = !outline.isAccessory;
  if (isArtifact && (push.tags.length > 0 || (await isListed(transaction, push)))) {
    await putPushTime(transaction, listed, { isNew, isTagged: push.tags.length > 0 });
  } else putChartRow(transaction, listed);
  if (!isNew || outline.children.length === 0) return;
  await unlistChildren(transaction, { repository, digests: outline.children });
}

function addEvents(
  transaction: Transaction,
  { push }: Plan,
  { isNew, moved, raised }: TagChanges & { readonly isNew: boolean },
): void {
  const { repository, digest, manifest, origin, actor, source } = push;
  const outbox = createOutbox(transaction, { actor, source, occurredMs: push.nowMs });
  if (origin?.type === "rebuild" && origin.isSilent) return;
  const { mediaType } = manifest;
  for (const tag of raised) outbox.add({ type: "tag.version-raised", repository, tag });
  if (!isNew && moved.length === 0) return;
  const wasScanned = origin?.type === "restore" && origin.wasScanned;
  const isRestored = origin?.type === "restore" || origin?.type === "rebuild";
  const restored = isRestored && { restored: { wasScanned } };
  outbox.add({ type: "artifact.pushed", repository, digest, mediaType, tags: moved, ...restored });
}

/** A copy is no artifact, so its event is a change of the original. */
function addCopyEvents(transaction: Transaction, plan: Plan, charged: QuotaCharged | null): void {
  const { push, project } = plan;
  addQuotaWarning(transaction, plan, { tag: undefined, charged });
  if (push.origin?.type === "rebuild" && push.origin.isSilent) return;
  createOutbox(transaction, { actor: push.actor, occurredMs: push.nowMs }).add({
    type: "managed",
    resource: "artifact",
    operation: "update",
    name: `${push.repository}@${convertedFromOf(push)}`,
    details: `${copyAddedDetails} ${push.digest}`,
    project,
  });
}

function addQuotaWarning(
  transaction: Transaction,
  { push, project }: Plan,
  { tag, charged }: { readonly tag: Tag | undefined; readonly charged: QuotaCharged | null },
): void {
  if (charged?.warns !== true) return;
  const { usedBytes, hardBytes } = charged.quota;
  const { repository, digest } = push;
  const outbox = createOutbox(transaction, { actor: push.actor, occurredMs: push.nowMs });
  outbox.add({ type: "quota.nearly-full", project, usedBytes, hardBytes, repository, digest, tag });
}
