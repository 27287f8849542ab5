// Makes `TAG-esgz` follow `TAG`, after each transfer of a tag (ADR 0047). A registry cannot trust a copy that
// is pushed to it, so a Sampan is asked to convert its own replica. Any other registry gets the copy under a
// real tag, which the policy moves and deletes only while its record shows that it wrote or adopted it.

import { ok } from "@sampan/env";
import { type Digest, parseDigest, type Tag } from "@sampan/oci/model";
import { isImageDenied, type RemoteFailure, type RemoteRepository } from "@sampan/oci/remote";
import { type LazyTag, originalAnnotation } from "../../../content/index.ts";
import type { CopyRecords } from "../deletion/copy-records.ts";
import { isOwnCopy } from "../deletion/ownership.core.ts";
import { type Policy, replicatesDeletions } from "../policies/policy.core.ts";
import { referenceOf } from "./item.core.ts";
import { type Answer, lookUp, readManifest } from "./lookups.ts";
import type { Attempted } from "./sides.ts";

/** The digest that a tag has at the source, and the one that it now has at the destination. */
export interface Replica {
  readonly source: Digest;
  /** It differs if the policy reduces an index to some platforms. */
  readonly digest: Digest;
}

export interface LazyPush {
  readonly policy: Policy;
  readonly base: Tag;
  readonly name: Tag;
  /** What the name stands for at the source. */
  readonly lazy: LazyTag | null;
  /** The digest of the source's real tag of that name, if it has one that the policy replicates. */
  readonly stored: Digest | null;
  /** Null after a deletion, or if the destination has kept another image under the tag. */
  readonly replica: Replica | null;
  /** The image that the transfer has replaced under the tag at the destination. */
  readonly replaced: Digest | null;
  /** True if any image in the source's repository has a copy. */
  readonly hasCopies: boolean;
  readonly target: RemoteRepository;
  readonly records: CopyRecords;
  readonly signal: AbortSignal;
  /** Copies a manifest of the source to the name, and records that it belongs to the replica. */
  send(digest: Digest, replica: Digest): Attempted<unknown>;
}

const requested = "asked the destination to convert it to eStargz";

/** Returns a note for the task's log, or an empty text. */
export async function pushLazyTag(push: LazyPush): Attempted<string> {
  const { policy, base, name, lazy, replica, target, records, signal } = push;
  const adopted = await adoptOutdatedName(push);
  if (!adopted.ok) return adopted;
  const record = await records.find(name);
  if (lazy === null && record?.follows === undefined) return ok("");
  if (push.stored === record?.digest) return ok("");
  const image = await target.headManifest(referenceOf(base), signal);
  if (!image.ok && image.error.code === "too-many-requests") return image;
  const isWanted = lazy !== null && replica?.source === lazy.original;
  // A pull policy refuses the HEAD of an image that has no scan or signature yet.
  const mayBeSampan = !image.ok || image.value.pushedMs !== undefined;
  const converts =
    isWanted && mayBeSampan ? await target.requestConversion(replica.digest, signal) : ok(false);
  if (!converts.ok) return converts;
  if (converts.value && record?.follows === undefined) return ok(requested);

  const found = await digestOfName(push, record?.digest);
  if (!found.ok) return found;
  const isOwn = found.value !== null && found.value !== "unknown" && isOwnCopy(record, found.value);
  if (!isOwn && record?.follows !== undefined) await records.save(name, null);
  if (converts.value && (!isOwn || (await removeName(push)).ok)) return ok(requested);
  if (isWanted) {
    if (found.value === lazy.copy && !isOwn) return ok("");
    if (found.value !== null && !isOwn) return ok(`left ${name}, which the policy did not write`);
    const sent = await push.send(lazy.copy, replica.digest);
    return sent.ok ? ok(`${name} has its eStargz copy`) : sent;
  }
  if (!isOwn || record?.follows === undefined) return ok("");

  const isGone = replica === null && !image.ok && image.error.code === "not-found";
  const current = replica?.digest ?? (image.ok ? image.value.digest : null);
  const isStale =
    isGone || (current !== null && (current !== record.follows || found.value !== record.digest));
  const isWithdrawn = replica !== null && lazy === null && replicatesDeletions(policy);
  if (!isStale && !isWithdrawn) return ok("");
  const removed = await removeName(push);
  if (removed.ok) return ok(`deleted ${name}`);
  if (replica === null || removed.error.code === "too-many-requests") return removed;
  // The account may not delete. The name must not keep the old image, and the new one runs without a copy.
  const sent = await push.send(replica.source, replica.digest);
  return sent.ok ? ok(`${name} has the image itself until it has a copy`) : sent;
}

/**
 * Records the name as the policy's own if another policy, such as a deleted one, wrote it for an earlier
 * image. In a repository without copies, only a moved tag costs a request.
 */
async function adoptOutdatedName(push: LazyPush): Answer<null> {
  const { name, lazy, replica, replaced, target, records, signal } = push;
  if (replica === null || push.stored !== null) return ok(null);
  if (!push.hasCopies && replaced === null) return ok(null);
  const found = await lookUp(target, name, signal);
  if (!found.ok) return isDenial(found.error) ? ok(null) : found;
  // A Sampan derives the name of its own copy, which is therefore never outdated.
  if (found.value === null || "copyOf" in found.value) return ok(null);
  const { digest } = found.value;
  if (digest === lazy?.copy || isOwnCopy(await records.find(name), digest)) return ok(null);
  // A policy that may not delete points the name at the image itself.
  const original =
    digest === replaced && push.hasCopies ? ok(digest) : await originalOf(push, digest);
  if (!original.ok) return isDenial(original.error) ? ok(null) : original;
  if (original.value !== null && ![replica.source, replica.digest].includes(original.value)) {
    await records.following(name, original.value).save(name, { digest });
  }
  return ok(null);
}

/** Returns null unless the destination's manifest is a copy that a Sampan has made. */
async function originalOf({ target, signal }: LazyPush, digest: Digest): Answer<Digest | null> {
  const manifest = await readManifest(target, digest, signal);
  if (!manifest.ok) return manifest;
  const original = parseDigest(manifest.value?.annotations[originalAnnotation] ?? "");
  return ok(original.ok ? original.value : null);
}

/** A registry may deny reads for good, by a pull policy or a permission. That must not fail the transfer. */
const isDenial = (failure: RemoteFailure): boolean =>
  failure.status === 403 || isImageDenied(failure);

/** If a pull policy hides the digest, it is taken to be the one that the policy last wrote. */
async function digestOfName(
  { target, name, signal }: LazyPush,
  written: Digest | undefined,
): Answer<Digest | "unknown" | null> {
  const found = await lookUp(target, name, signal);
  if (found.ok) return ok(found.value?.digest ?? null);
  return isImageDenied(found.error) ? ok(written ?? "unknown") : found;
}

async function removeName({ target, name, records, signal }: LazyPush): Answer<null> {
  const removed = await target.deleteManifest(referenceOf(name), signal);
  if (!removed.ok && removed.error.code !== "not-found") return removed;
  await records.save(name, null);
  return ok(null);
}

/**
 * Converts an image that was pulled from a Sampan which has a copy of it. Release 0.3.0 pulled `TAG-esgz` as
 * a real tag, which would never move again, so a policy that may replace that tag deletes it.
 */
export async function pullLazyTag(
  local: RemoteRepository,
  {
    name,
    replica,
    mayReplace,
  }: { readonly name: Tag; readonly replica: Digest; readonly mayReplace: boolean },
  signal: AbortSignal,
): Attempted<string> {
  const found = await lookUp(local, name, signal);
  if (mayReplace && found.ok && found.value?.tagOrigin === "replicated") {
    const removed = await local.deleteManifest(referenceOf(name), signal);
    if (!removed.ok && !["not-found", "refused"].includes(removed.error.code)) return removed;
  }
  const converts = await local.requestConversion(replica, signal);
  return converts.ok ? ok(converts.value ? "requested its eStargz copy" : "") : converts;
}
