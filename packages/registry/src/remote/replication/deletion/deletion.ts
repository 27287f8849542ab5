// Replicates one deletion. It removes only the policy's own copies (ownership.core.ts), and nothing that an
// image which stays at the destination still needs.

import { isFuture, ok } from "@sampan/env";
import type { Digest, Tag } from "@sampan/oci/model";
import {
  isImageDenied,
  isRunning,
  isSuperseded,
  type RemoteRepository,
  referrersTag,
} from "@sampan/oci/remote";
import { seenPushesMax } from "../../../content/index.ts";
import { subjectOfTag } from "../policies/filters.core.ts";
import type { Policy } from "../policies/policy.core.ts";
import { type DeletionItem, isDigest, referenceOf } from "../transfer/item.core.ts";
import { type Answer, lookUp, readManifest } from "../transfer/lookups.ts";
import { isVersionRefused } from "../transfer/wrong-clocks.core.ts";
import type { CopyRecords } from "./copy-records.ts";
import { type CopyRecord, type Found, isOwnCopy, mayDelete, wasSeen } from "./ownership.core.ts";
import type { Surveyed, TagSurvey } from "./tag-survey.ts";

export interface Deletion extends Surveyed {
  readonly policy: Policy;
  readonly source: RemoteRepository;
  readonly records: CopyRecords;
  readonly survey: TagSurvey;
  readonly signal: AbortSignal;
  readonly nowMs: number;
  /** When a manifest last arrived at the source, by its own clock. Null if it is not there. */
  arrivedMs(digest: Digest): Promise<number | null>;
}

/** Accessories of accessories are deleted down to this depth. */
const depthMax = 4;
const noContent = { mediaType: "application/octet-stream", bytes: new Uint8Array() };

/** Returns what happened, for the task's log. */
export async function replicateDeletion(
  deletion: Deletion,
  item: DeletionItem,
  depth = 0,
): Answer<string> {
  const { policy, source, target, records, signal } = deletion;
  const { reference } = item;
  const current = await lookUp(source, reference, signal);
  if (!current.ok) return current;
  if (current.value !== null) return ok("skipped: it exists again at the source");
  if (await records.isSpared(reference))
    return ok(
      "skipped: retention deleted it by pull time, and the destination reports no pull times",
    );
  const [head, record] = await Promise.all([
    lookUp(target, reference, signal),
    records.find(reference),
  ]);
  if (record?.follows !== undefined) return ok("skipped: it is now the name of an eStargz copy");
  if (!head.ok) return head;
  const found = head.value;
  if (found === null && record?.reductions)
    return await deleteReductions(deletion, item, record.reductions);
  if (found === null) return await finishMissing(deletion, item, { record, depth });
  const origin =
    item.sharedDigests.length > 0 ? (await records.find(found.digest))?.reducedFrom : undefined;
  if (item.sharedDigests.some((digest) => digest === found.digest || digest === origin)) {
    return ok("skipped: another source repository with this destination still has it");
  }
  // An accessory that is deleted with its subject has no event that names its digest.
  const deleted = depth === 0 ? item : { ...item, digest: found.digest };
  if (!mayDelete(policy, record, { item: deleted, found })) {
    if (record !== null && record.digest !== found.digest) await records.save(reference, null);
    const spared = await spareTag(deletion, item, found);
    return spared.ok ? ok("skipped: the policy did not write it at the destination") : spared;
  }
  const need = await findNeed(deletion, item, found);
  if (!need.ok) return need;
  if (need.value !== null) {
    // The deletion of an accessory's subject may follow, and then needs the record, except at a Sampan.
    const isNeeded = need.value.mayBeAccessory && !isSampan(found);
    if (record !== null && !isNeeded) await records.save(reference, null);
    return ok(`skipped: ${need.value.reason}`);
  }
  const removed = await remove(deletion, covering(item, record, found), found);
  if (!removed.ok && isRunning(removed.error)) return ok("skipped: it runs at the destination");
  if (!removed.ok && isSuperseded(removed.error)) {
    const spared = await spareNewTag(deletion, item);
    if (!spared.ok) return spared;
    const cause = isDigest(reference) ? "a tag or an index that references it" : "a newer tag";
    if (record !== null && isDigest(reference)) await records.save(reference, null);
    return ok(`skipped: the destination has ${cause}`);
  }
  if (!removed.ok && removed.error.code !== "not-found") return removed;
  if (isDigest(reference) && !isSampan(found)) {
    const cleaned = await deleteAccessories(deletion, item, depth);
    if (!cleaned.ok) return cleaned;
  }
  if (record !== null) await records.save(reference, null);
  return ok("deleted");
}

/** Extends the deletion to the version and push time that its tag has at the destination. */
function covering(item: DeletionItem, record: CopyRecord | null, found: Found): DeletionItem {
  const { digest, tagVersion = 0, tagOrigin, pushedMs } = found;
  const isForced = record?.isForced === true && tagOrigin !== "local" && isOwnCopy(record, digest);
  const version = Math.max(item.version, isForced ? tagVersion + 1 : 0);
  const { seen } = item;
  if (!seen || pushedMs === undefined || !wasSeen(record, item, found)) return { ...item, version };
  const pushesMs = [...new Set([pushedMs, ...seen.pushesMs])].slice(0, seenPushesMax);
  return { ...item, version, seen: { ...seen, pushesMs } };
}

/** If both clocks say that the version is in the future, the time of the deletion takes its place. */
async function remove({ target, signal, nowMs }: Deletion, item: DeletionItem, found: Found) {
  const seenPushesMs = item.seen?.pushesMs;
  const send = (tagVersion: number | undefined) =>
    target.deleteManifest(referenceOf(item.reference), signal, { tagVersion, seenPushesMs });
  const removed = await send(item.version);
  if (removed.ok || !isVersionRefused(removed.error) || !isFuture(item.version, nowMs))
    return removed;
  // No acceptable version is above one in the future, so only a deletion without a version removes that.
  const { tagVersion = 0 } = found;
  const isForced = isFuture(tagVersion, nowMs) && item.version > tagVersion;
  return await send(isForced ? undefined : Math.min(item.deletedMs, nowMs));
}

/** Sampan refuses to delete a referenced manifest, and deletes accessories with their subject. */
const isSampan = (found: Found): boolean => found.pushedMs !== undefined;

/** Deletes the reduced indexes that the destination has in place of the deleted one. */
async function deleteReductions(
  deletion: Deletion,
  item: DeletionItem,
  reductions: readonly Digest[],
): Answer<string> {
  const outcomes: string[] = [];
  for (const digest of reductions) {
    const deleted = await replicateDeletion(deletion, { ...item, reference: digest, digest });
    if (!deleted.ok) return deleted;
    outcomes.push(`${deleted.value} (the reduced index ${digest})`);
  }
  if (item.sharedDigests.length === 0) await deletion.records.save(item.reference, null);
  return ok(outcomes.join("; "));
}

async function finishMissing(
  deletion: Deletion,
  item: DeletionItem,
  { record, depth }: { readonly record: CopyRecord | null; readonly depth: number },
): Answer<string> {
  const { target, records, signal } = deletion;
  const { reference, version: tagVersion } = item;
  if (isDigest(reference) && record !== null) {
    // An earlier attempt may have deleted the manifest and then failed.
    const cleaned = await deleteAccessories(deletion, item, depth);
    if (!cleaned.ok) return cleaned;
  } else if (!isDigest(reference) && depth === 0 && item.sharedDigests.length === 0) {
    // A Sampan stores the tombstone. Other registries reject the request in various ways.
    const options = { tagVersion, seenPushesMs: item.seen?.pushesMs };
    const noted = await target.deleteManifest(referenceOf(reference), signal, options);
    if (!noted.ok && noted.error.code === "too-many-requests") return noted;
    const spared =
      !noted.ok && isSuperseded(noted.error) ? await spareNewTag(deletion, item) : null;
    if (spared?.ok === false) return spared;
  }
  if (record !== null) await records.save(reference, null);
  return ok("skipped: the destination does not have it");
}

/** Spares a tag that was pushed between the look-up and the deletion, which the destination has refused. */
async function spareNewTag(deletion: Deletion, item: DeletionItem): Answer<unknown> {
  if (item.seen === undefined) return ok(null);
  const head = await lookUp(deletion.target, item.reference, deletion.signal);
  return head.ok && head.value !== null ? await spareTag(deletion, item, head.value) : head;
}

/**
 * Raises a Sampan's own tag to the version of the deletion. Otherwise the tombstone here would refuse that
 * tag for ever, and two sites that replicate to each other would differ.
 */
async function spareTag(
  { target, records, signal, nowMs }: Deletion,
  { reference, version }: DeletionItem,
  { digest, tagVersion, tagOrigin, pushedMs, ageMsMin }: Found,
): Answer<unknown> {
  if (tagVersion === undefined || tagVersion >= version) return ok(null);
  const record = await records.find(reference);
  if (tagOrigin !== "local" && !(record?.isForeign && record.digest === digest)) return ok(null);
  const content = await target.getManifest(referenceOf(digest), signal);
  if (!content.ok && !isImageDenied(content.error)) return content;
  await records.save(reference, { digest, isForeign: true, sparedVersion: version });
  // If a pull policy denies the manifest, the destination uses the bytes that it has.
  const options = {
    tagVersion: version,
    pushedMs,
    ageMsMin,
    ...(!content.ok && { storedDigest: digest }),
  };
  const body = content.ok ? content.value : noContent;
  const put = await target.putManifest(referenceOf(reference), body, signal, options);
  // A tombstone in the future refuses nothing, so the tag does not need its version.
  const isNeedless = !put.ok && isVersionRefused(put.error) && isFuture(version, nowMs);
  return isNeedless || (!put.ok && isSuperseded(put.error)) ? ok(null) : put;
}

/** Returns why the reference has to stay at the destination, or null. */
async function findNeed(
  deletion: Deletion,
  item: DeletionItem,
  found: Found,
): Answer<{ readonly reason: string; readonly mayBeAccessory: boolean } | null> {
  const { target, survey, signal } = deletion;
  const { reference } = item;
  let subject = subjectOfTag(reference);
  if (isDigest(reference)) {
    const manifest = await readManifest(target, reference, signal);
    // A pull policy denies images, and not their accessories.
    if (!manifest.ok && !isImageDenied(manifest.error)) return manifest;
    subject = manifest.ok ? (manifest.value?.subject?.digest ?? null) : null;
    if (item.when === "accessory" && subject === null) {
      return ok({ reason: "the tag filter excludes it", mayBeAccessory: true });
    }
  }
  const there = subject === null ? ok(null) : await lookUp(target, subject, signal);
  if (!there.ok) return there;
  if (subject !== null && subject !== found.digest && there.value !== null) {
    // The accessory was deleted on purpose only if the source has had its subject ever since.
    const arrivedMs = await deletion.arrivedMs(subject);
    const listsReferrers = reference === referrersTag(subject) && found.tagVersion === undefined;
    if (arrivedMs === null || arrivedMs > item.deletedMs || listsReferrers) {
      const reason = `it belongs to ${subject}, which the destination retains`;
      return ok({ reason, mayBeAccessory: true });
    }
  }
  if (!isDigest(reference) || isSampan(found)) return ok(null);
  const ignored = subject === null ? null : referrersTag(subject);
  const tag = await survey.findTagOf(deletion, { digest: reference, ignored }, signal);
  if (!tag.ok) return tag;
  if (tag.value === null) return ok(null);
  const reason = `the destination's tag ${tag.value} references it`;
  return ok({ reason, mayBeAccessory: (subject ?? subjectOfTag(tag.value)) !== null });
}

/** Deletes the policy's copies of the accessories of a manifest that the destination no longer has. */
async function deleteAccessories(
  deletion: Deletion,
  subject: DeletionItem,
  depth: number,
): Answer<null> {
  if (depth === depthMax) return ok(null);
  const { target, signal } = deletion;
  const digest = subject.reference as Digest;
  const remove = (reference: string) =>
    replicateDeletion(deletion, { ...subject, reference, when: "same" }, depth + 1);
  const referrers = await target.listReferrers(digest, { signal });
  if (!referrers.ok) return referrers;
  const references: string[] = referrers.value.descriptors.map((each) => each.digest);
  for (const suffix of [".sig", ".att", ".sbom", ""]) {
    const tag = `${referrersTag(digest)}${suffix}` as Tag;
    const found = await lookUp(target, tag, signal);
    if (!found.ok) return found;
    if (found.value !== null) references.push(tag, found.value.digest);
  }
  for (const reference of references) {
    const removed = await remove(reference);
    if (!removed.ok) return removed;
  }
  return ok(null);
}
