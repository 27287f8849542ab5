// Deletes an artifact with its accessories and children. `/v2/`, the management API and garbage
// collection all call `deleteArtifact`. The rules are Harbor's:
//
// - A manifest that an index lists cannot be deleted.
// - Accessories, the eStargz copy, and children that nothing else needs, are deleted too, recursively
//   (dependants.store.ts).
// - If any of that would remove an immutable tag, nothing is deleted.
//
// A deletion whose cause is automatic also leaves running images (running/protection.store.ts).
//
// There may be more dependants than one transaction can hold. The artifact goes first, together
// with a record of the remaining work (pending-deletions.store.ts), and each dependant follows in a
// transaction that checks again that it is not needed. So everything that remains is always
// complete, and the collector finishes a deletion that a crash interrupted.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Key, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type CommitFailure,
  ignoreUnreadable,
  isStoreFailure,
  runTransaction,
  snapshotPerRead,
} from "../../../base/index.ts";
import { markNow } from "../../gc/mark-phase.store.ts";
import { type DeletionOrigin, pendingDeletions } from "../../gc/tables.ts";
import { isManifestNeeded } from "../../gc/untagged.store.ts";
import { workQueue } from "../../gc/work-queue.ts";
import {
  type ImmutableTags,
  readImmutableTags,
  type TagImmutable,
} from "../../immutability/immutable-tags.store.ts";
import { isChild, listParents } from "../../manifests/artifact-visibility.ts";
import type { Outline } from "../../manifests/content-records.ts";
import { findOrigin } from "../../manifests/lazy-copies.ts";
import type { ManifestOf } from "../../manifests/manifest-records.ts";
import { manifestLinks } from "../../manifests/manifest-records.ts";
import type { ManifestDeletionFailure } from "../../manifests/manifest-removal.ts";
import { deleteManifestUnless, deleteTagUnless } from "../../manifests/manifest-removal.ts";
import { lastPushMs } from "../../manifests/repeated-pushes.ts";
import { type Salvaged, salvageManifest } from "../../manifests/salvage.ts";
import {
  findProtection,
  findUse,
  type Protection,
  type Spared,
  sparedBy,
} from "../../running/protection.store.ts";
import {
  accessoryTagsOf,
  forgetFormerAccessory,
  recordFormerAccessory,
} from "../../tags/accessory-tags.ts";
import { listTagsOf } from "../../tags/tags.ts";
import { hasTrash } from "../../trash/entries/capture.store.ts";
import { auditPurge } from "../../trash/entries/purge.store.ts";
import {
  type DeletionPlan,
  type Dependant,
  dependantsOf,
  dependentChildren,
  hasAccessories,
  type IsChildKept,
  isDependantNeeded,
  nothingRemoved,
  planDeletion,
} from "./dependants.store.ts";
import { findPendingDeletion, type PendingDeletion } from "./pending-deletions.store.ts";

export interface ArtifactDeletion extends ManifestOf, DeletionOrigin {
  /**
   * Set by garbage collection. The artifact and its children are deleted only if they are untagged and
   * were last pushed before this time, and no tags are removed except accessory tags.
   */
  readonly keepSinceMs?: number;
  /** Set by replication. A tagged artifact is not deleted and is reported as in use. */
  readonly onlyUntagged?: boolean;
  /** Set for an eStargz copy, whose permanent deletion is no purge to the journal. */
  readonly withdrawsNothing?: boolean;
  /** Set by retention, and asked in the deleting transaction. A kept artifact is reported as in use. */
  readonly isKept?: (transaction: Transaction) => Promise<boolean>;
  readonly isChildKept?: IsChildKept;
  /** Set by an automatic deletion that has no cause of its own. */
  readonly spared?: Spared | undefined;
  /** Called for the artifact and for each dependant once it is deleted. */
  readonly onDeleted?: (manifest: ManifestOf) => void;
  /** Set by a job that deletes many artifacts. It collects the work, to pass it to `markNow` in batches. */
  readonly unmarked?: Key[];
  /** Called with the blobs of the same manifests. */
  readonly onFreed?: (blobs: readonly Digest[]) => void;
}

export type ArtifactDeletionFailure =
  | ManifestDeletionFailure
  /** An index of the repository lists it, or `keepSinceMs` or `onlyUntagged` protects it. */
  | ManifestInUse;

export interface ManifestInUse {
  readonly code: "manifest-in-use";
  /** One of the indexes that list it, or null if none does any more. */
  readonly index: Digest | null;
  /** Set if it stays because it runs, or may run. */
  readonly protection?: Protection;
}

export function manifestInUseMessage({ index }: ManifestInUse): string {
  const parent = index === null ? "an index" : `the index ${index}`;
  return `cannot delete the manifest: it is referenced by ${parent}; delete the index first`;
}

export async function deleteArtifact(
  store: Store,
  what: ArtifactDeletion,
): Promise<Result<null, ArtifactDeletionFailure | CommitFailure>> {
  const { repository, digest, keepSinceMs = null, onDeleted = () => {} } = what;
  const root = { repository, digest };
  const { isKept, isChildKept } = what;
  const gone = nothingRemoved.manifests;
  const read = snapshotPerRead(store);
  let salvaged: Salvaged | undefined;
  const blocked = await read(async (reader) => {
    salvaged = (await salvageManifest(reader, root)) ?? undefined;
    // A rule keeps what it cannot judge.
    if (salvaged && (keepSinceMs !== null || isKept))
      return { code: "manifest-in-use", index: null } as const;
    const immutable = await readImmutableTags(reader, repository);
    if (immutable.isEmpty || !(await manifestLinks.has(reader, { repository, digest }))) {
      return null;
    }
    const plan = await planDeletion(reader, root, { gone, keepSinceMs, isChildKept });
    return immutableIn(plan, immutable);
  });
  if (blocked !== null) return err(blocked);
  const spared = what.spared ?? sparedBy(what.cause);
  const run: Run = {
    store,
    spared,
    origin: originOf(what),
    withdrawsNothing: what.withdrawsNothing,
    onFreed: what.onFreed,
    unmarked: what.unmarked,
    keepSinceMs,
    onDeleted,
    isChildKept,
    isResumed: false,
    queue: [],
  };
  let protection: Protection | null = null;
  const deleted = await deleteOne(run, { ...root, salvaged }, async (reader) => {
    protection = spared && (await findProtection(reader, root, { ...run.origin, spared }));
    if (protection !== null) return true;
    if (keepSinceMs !== null) return isManifestNeeded(reader, root, { sinceMs: keepSinceMs, gone });
    if ((await isChild(reader, root)) || (await isKept?.(reader))) return true;
    // Retention or replication must not take its copy from an original, even if a user has pushed it too.
    const isByRule =
      what.isPermanent !== true && (isKept !== undefined || what.onlyUntagged === true);
    if (isByRule && (await findOrigin(reader, root)) !== null) return true;
    if (what.onlyUntagged !== true) return false;
    return (await listTagsOf(reader, repository, { digest, limit: 1 })).length > 0;
  });
  if (!deleted.ok) return deleted;
  if (deleted.value) return drain(run);
  if (protection !== null) return err({ code: "manifest-in-use", index: null, protection });
  const [index = null] = await snapshotPerRead(store)((reader) => listParents(reader, root, 1));
  return err({ code: "manifest-in-use", index });
}

export function immutableIn(plan: DeletionPlan, immutable: ImmutableTags): TagImmutable | null {
  for (const tag of plan.tags) if (immutable.has(tag)) return { code: "tag-immutable", tag };
  return null;
}

/** Finishes an interrupted deletion. What was pushed after the deletion began stays. */
export function resumeDeletion(
  store: Store,
  pending: PendingDeletion,
): Promise<Result<null, CommitFailure>> {
  const { repository, digest, keepSinceMs } = pending;
  const queue = [{ repository, digest }];
  const origin = originOf(pending);
  const spared = sparedBy(origin.cause);
  return drain({ store, origin, spared, keepSinceMs, onDeleted: () => {}, isResumed: true, queue });
}

function originOf({ actor, nowMs, cause, isPermanent }: DeletionOrigin): DeletionOrigin {
  return { actor, nowMs, cause, isPermanent };
}

interface Run {
  readonly store: Store;
  readonly origin: DeletionOrigin;
  /** Null for a user's deletion. */
  readonly spared: Spared | null;
  readonly withdrawsNothing?: boolean | undefined;
  readonly onFreed?: ArtifactDeletion["onFreed"];
  readonly unmarked?: Key[] | undefined;
  readonly keepSinceMs: number | null;
  readonly onDeleted: (manifest: ManifestOf) => void;
  readonly isChildKept?: IsChildKept | undefined;
  readonly isResumed: boolean;
  /** Deleted manifests that have a pending record. */
  readonly queue: ManifestOf[];
}

/** Returns false if the manifest is needed. */
async function deleteOne(
  run: Run,
  manifest: (ManifestOf | Dependant) & { readonly salvaged?: Salvaged | undefined },
  isNeeded: (transaction: Transaction) => Promise<boolean>,
): Promise<Result<boolean, ManifestDeletionFailure | CommitFailure>> {
  const { store, origin, keepSinceMs } = run;
  const { repository, digest, salvaged } = manifest;
  const isDependant = "relation" in manifest;
  const of = { repository, digest };
  let isPending = false;
  let blobs: readonly Digest[] = [];
  // Each attempt has its own row of work, and an undetermined one may have committed.
  const work: Key[] = [];
  const onQueue = async (transaction: Transaction): Promise<void> => {
    if (blobs.length > 0 && (origin.isPermanent || (await hasTrash(transaction, repository)))) {
      work.push(workQueue.key({ stage: "freed", startTs: transaction.startTs }));
    }
  };
  const onUnlink = async (transaction: Transaction, outline: Outline): Promise<void> => {
    const { optionalBlobs = [] } = outline;
    const children = await dependentChildren(transaction, of, outline.children);
    blobs = [...outline.blobs, ...optionalBlobs];
    if (origin.isPermanent && !isDependant) {
      const withdrawsNothing = run.withdrawsNothing || origin.cause?.type === "proxy-cache";
      const by = { ...origin, withdrawsNothing };
      auditPurge(transaction, by, { resource: "artifact", name: `${repository}@${digest}` });
    }
    if (children.length === 0 && !(await hasAccessories(transaction, of))) return;
    const { startTs } = transaction;
    pendingDeletions.put(transaction, of, { ...origin, startTs, keepSinceMs, children });
    isPending = true;
  };
  const deleted = await deleteManifestUnless(
    store,
    {
      ...of,
      ...origin,
      isDependant,
      salvaged,
      onUnlink,
      onQueue,
      marksLater: run.unmarked !== undefined,
    },
    isNeeded,
  );
  if (deleted.ok && deleted.value) {
    run.onDeleted(of);
    run.onFreed?.(blobs);
    if (isPending) run.queue.push(of);
    run.unmarked?.push(...work.splice(0));
    // Pulls and mounts stop finding the blobs before the deletion is acknowledged.
    await markNow(store, work, origin.nowMs).catch((error: unknown) => {
      // The deletion has committed, and the collector marks what is left.
      if (!isStoreFailure(error)) throw error;
    });
  }
  return deleted;
}

async function drain(run: Run): Promise<Result<null, CommitFailure>> {
  const read = snapshotPerRead(run.store);
  for (let next = run.queue.pop(); next !== undefined; next = run.queue.pop()) {
    const of = next;
    const pending = await read((reader) => findPendingDeletion(reader, of));
    if (pending === null) continue;
    const untagged = await deleteAccessoryTags(run, pending);
    if (!untagged.ok) return untagged;
    for await (const dependant of dependantsOf(read, pending, pending.children)) {
      // A damaged dependant stays, and the store check reports it.
      const deleted = await deleteDependant(run, dependant, pending.digest).catch(ignoreUnreadable);
      if (deleted?.ok === false) return deleted;
    }
    const finished = await runTransaction<null, never>(run.store, async (transaction) => {
      const current = await findPendingDeletion(transaction, of);
      if (current?.startTs !== pending.startTs) return ok(null);
      pendingDeletions.delete(transaction, of);
      return ok(null);
    });
    if (!finished.ok) return finished;
  }
  return ok(null);
}

/** Removes only the tags, because one SBOM or signature may be attached to several images. */
async function deleteAccessoryTags(
  run: Run,
  subject: ManifestOf,
): Promise<Result<null, CommitFailure>> {
  const { store, origin } = run;
  const { repository } = subject;
  const tags = await snapshotPerRead(store)((reader) => accessoryTagsOf(reader, subject));
  for (const { tag, digest, pushedMs } of tags) {
    if (run.isResumed && pushedMs > origin.nowMs) continue;
    const deletion = { repository, tag, digest, ...origin, isDependant: true };
    const deleted = await deleteTagUnless(store, deletion, async (transaction) => {
      if (await isBack(transaction, subject)) return true;
      // A replicated tag has the push time of its source, so only its manifest shows when it arrived.
      if (await isPushedSince(transaction, run, { repository, digest })) return true;
      recordFormerAccessory(transaction, { repository, digest }, subject.digest);
      return false;
    }).catch(ignoreUnreadable);
    if (deleted?.ok === false && isCommitFailure(deleted.error)) return err(deleted.error);
  }
  return ok(null);
}

async function deleteDependant(
  run: Run,
  dependant: Dependant,
  parent: Digest,
): Promise<Result<null, CommitFailure>> {
  const { repository, relation } = dependant;
  const subject = { repository, digest: parent };
  const deleted = await deleteOne(run, dependant, async (transaction) => {
    if (relation !== "child" && (await isBack(transaction, subject))) return true;
    if (relation !== "copy" && (await isPushedSince(transaction, run, dependant))) return true;
    if (relation === "child" && (await run.isChildKept?.(transaction, dependant))) return true;
    // A referrer may be an image of its own, and a child may have started since its index was deleted.
    const by = { ...run.origin, spared: "image" } as const;
    if (run.spared && (await findUse(transaction, dependant, by))) return true;
    const { keepSinceMs } = run;
    return isDependantNeeded(transaction, dependant, { removed: nothingRemoved, keepSinceMs });
  });
  if (!deleted.ok && isCommitFailure(deleted.error)) return err(deleted.error);
  if (relation !== "attachment" || (deleted.ok && deleted.value)) return ok(null);
  return runTransaction<null, never>(run.store, async (transaction) => {
    if (!(await isBack(transaction, subject)))
      forgetFormerAccessory(transaction, dependant, parent);
    return ok(null);
  });
}

/** Returns true if the manifest has arrived between an interrupted deletion and its resumption. */
async function isPushedSince(transaction: Transaction, run: Run, of: ManifestOf): Promise<boolean> {
  return run.isResumed && ((await lastPushMs(transaction, of)) ?? 0) > run.origin.nowMs;
}

/** Returns true if the deleted manifest was pushed again; a push in progress conflicts with the lock. */
async function isBack(transaction: Transaction, of: ManifestOf): Promise<boolean> {
  if (await manifestLinks.has(transaction, of)) return true;
  await transaction.lock([manifestLinks.key(of)]);
  return false;
}

function isCommitFailure(failure: { readonly code: string }): failure is CommitFailure {
  return failure.code === "contended" || failure.code === "undetermined";
}
