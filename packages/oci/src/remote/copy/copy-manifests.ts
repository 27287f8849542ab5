// Finds the manifests of a copy that the target lacks, and pushes each after those that it needs.

import type { Result } from "@sampan/env";
import { ok } from "@sampan/env";
import {
  type Digest,
  isNewerTagState,
  type Reference,
  requiredManifests,
} from "../../model/index.ts";
import { referrersTag } from "../distribution/referrers.ts";
import { updateReferrersTag } from "../distribution/referrers-tag.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { isSuperseded, type WriteState } from "../tag-versions.ts";
import type { Copying } from "./copy-blobs.ts";
import { type CopyFailure, failedAt } from "./copy-failure.ts";
import { stagesOf } from "./copy-order.ts";
import { type CopyPlan, type CopySource, isAccessory, type PlannedManifest } from "./copy-plan.ts";
import { forEachRequest } from "./copy-requests.ts";
import type { CopyTarget } from "./copy-target.ts";

export type Planned = Copying & { readonly plan: CopyPlan };

export interface ManifestWrite {
  readonly planned: PlannedManifest;
  readonly reference: Reference;
  readonly tagVersion: number | undefined;
  readonly pushedMs: number | undefined;
  /** True if the target has the content, so that the push only corrects its version or time. */
  readonly isPresent: boolean;
}

/**
 * What the target has under a reference. `outdated` needs a new version or push time, and `tombstone`
 * will refuse the push.
 */
type Comparison = "missing" | "present" | "outdated" | "kept" | "tombstone";

export interface FoundWrites {
  readonly writes: readonly ManifestWrite[];
  /** True if the writes count on accessory tags that a deletion of the root would take along. */
  readonly ifStored: boolean;
}

/** Returns `kept` if the root's tag must stay as it is, or its image must stay deleted. */
export async function findWrites(
  target: CopyTarget,
  plan: CopyPlan,
  signal: AbortSignal | undefined,
): Promise<Result<FoundWrites | "kept", RemoteFailure>> {
  if ((target.existing ?? "rewrite") === "rewrite") {
    const writes = plan.manifests.map((planned) => writeOf(target, plan, planned));
    return ok({ writes, ifStored: false });
  }
  const root = await compare(target, writeOf(target, plan, plan.root), signal);
  if (!root.ok) return root;
  if (root.value === "kept") return ok("kept");
  if (root.value === "tombstone") {
    // The children and accessories of an image that stays deleted must not come back.
    const hasImage = await isStored(target, plan.root.digest, signal);
    if (!hasImage.ok) return hasImage;
    if (!hasImage.value) return ok("kept");
  }
  const countsOnTags =
    root.value !== "present" &&
    target.carryTagVersion === true &&
    plan.manifests.some(({ tag }) => tag !== null);
  const stored = countsOnTags ? await isStored(target, plan.root.digest, signal) : ok(false);
  const ifStored = stored.ok && stored.value;
  const hasChildren = target.assumeChildren === true && !isAbsent(root.value);
  const children = hasChildren ? requiredManifests(plan.root.manifest) : [];
  const assumed = new Set(children.map(({ digest }) => digest));
  const candidates = plan.manifests
    .filter(({ digest, tag }) => tag !== null || !assumed.has(digest))
    .map((planned) => writeOf(target, plan, planned));
  const needed = new Map<ManifestWrite, ManifestWrite>();
  const compared = await forEachRequest(target, candidates, async (write) => {
    const { planned } = write;
    const found = planned === plan.root ? root : await compare(target, write, signal);
    if (!found.ok) return found;
    if (isAbsent(found.value)) needed.set(write, write);
    // Only tags and the root are corrected: an untagged child or accessory is never listed by time.
    const isListed = planned === plan.root || planned.tag !== null;
    if (found.value === "outdated" && isListed) needed.set(write, { ...write, isPresent: true });
    return found;
  });
  if (!compared.ok) return compared;
  return ok({ writes: candidates.flatMap((write) => needed.get(write) ?? []), ifStored });
}

const isAbsent = (found: Comparison): boolean => found === "missing" || found === "tombstone";

function writeOf(target: CopyTarget, plan: CopyPlan, planned: PlannedManifest): ManifestWrite {
  let reference: Reference = { type: "digest", digest: planned.digest };
  if (planned === plan.root) reference = target.reference ?? reference;
  else if (planned.tag !== null) reference = { type: "tag", tag: planned.tag };
  const isCarried = target.carryTagVersion === true && reference.type === "tag";
  const tagVersion = isCarried ? planned.content.tagVersion : undefined;
  const sourceMs = planned.content.pushedMs ?? plan.root.content.pushedMs;
  const pushedMs = target.carryPushTime === true ? sourceMs : undefined;
  return { planned, reference, tagVersion, pushedMs, isPresent: false };
}

async function compare(
  target: CopyTarget,
  write: ManifestWrite,
  signal: AbortSignal | undefined,
): Promise<Result<Comparison, RemoteFailure>> {
  const { planned, reference, tagVersion } = write;
  const mustKeep = target.existing === "keep" && reference.type === "tag";
  const found = await readState(target, reference, signal);
  if (!found.ok && tagVersion !== undefined && tagVersion < (found.error.tombstoneVersion ?? 0))
    return ok("tombstone");
  // Some registries reject a HEAD on a repository that does not exist yet. The push reports any
  // real error, but must not be risked if it could overwrite a tag that has to stay.
  if (!found.ok) return mustKeep && found.error.code !== "not-found" ? found : ok("missing");
  const { digest, tagVersion: version } = found.value;
  const isNewer =
    tagVersion === undefined || version === undefined
      ? null
      : isNewerTagState({ version: tagVersion, digest: planned.digest }, { version, digest });
  if (digest !== planned.digest) return ok(mustKeep || isNewer === false ? "kept" : "missing");
  if (found.value.isDamaged === true) return ok("missing");
  return ok(isNewer === true || hasWrongTime(write, found.value) ? "outdated" : "present");
}

/** A copy that was made without the push time has the time of its arrival. */
function hasWrongTime(write: ManifestWrite, found: WriteState): boolean {
  const { planned, reference, tagVersion, pushedMs } = write;
  const isOwnTime = pushedMs === planned.content.pushedMs;
  if (!isOwnTime || pushedMs === undefined || found.pushedMs === undefined) return false;
  // Without versions, only the time shows that a tag has moved away and back.
  if (reference.type === "tag" && tagVersion === undefined) return pushedMs !== found.pushedMs;
  return tagVersion === found.tagVersion && pushedMs < found.pushedMs;
}

async function readState(
  { repository }: CopyTarget,
  reference: Reference,
  signal: AbortSignal | undefined,
): Promise<Result<WriteState & { digest: Digest; isDamaged?: boolean }, RemoteFailure>> {
  const head = await repository.headManifest(reference, signal);
  if (!head.ok) return head;
  const digest = reference.type === "digest" ? reference.digest : head.value.digest;
  if (digest !== null) return ok({ ...head.value, digest });
  return await repository.getManifest(reference, signal);
}

export interface ManifestsPut {
  /** True if the target has a newer version of the root's tag. */
  readonly isSuperseded: boolean;
  /** The children and accessories that the target must have. Empty if the root was not written. */
  readonly expected: readonly ManifestWrite[];
}

export async function putManifests(
  copying: Planned,
  { writes, ifStored }: FoundWrites,
): Promise<Result<ManifestsPut, CopyFailure>> {
  const { target, plan } = copying;
  const { signal } = copying.source;
  const outcomes = new Map<PlannedManifest, PartOutcome>();
  const parts = writes.filter((write) => write.planned !== plan.root);
  const pushed = await putInStages(target, parts, async (write) => {
    const put = await putPart(copying, write);
    if (put.ok) outcomes.set(write.planned, put.value);
    return put;
  });
  if (!pushed.ok) return pushed;
  // The accessories are listed before the tag appears, so a signed image is never seen unsigned.
  const subject = plan.root.manifest.subject?.digest;
  const subjects = [...plan.referrers.keys()];
  const others = subjects.filter((digest) => digest !== subject);
  const listed = await listReferrers(target, { plan, subjects: others }, signal);
  if (!listed.ok) return listed;
  const root = writes.find((write) => write.planned === plan.root);
  const put = root && (await putManifest(target, { ...root, ifStored }, signal));
  if (put?.ok === false) return put;
  if (put?.value === "superseded") return ok({ isSuperseded: true, expected: [] });
  // If the root is an accessory itself, it can be listed only once it exists.
  const own = subjects.filter((digest) => digest === subject);
  const added = await listReferrers(target, { plan, subjects: own }, signal);
  if (!added.ok) return added;
  const isChecked = root !== undefined && (target.existing ?? "rewrite") !== "rewrite";
  return ok({ isSuperseded: false, expected: isChecked ? expectedOf(target, plan, outcomes) : [] });
}

/** `writes` must be in the plan's order. */
export async function putInStages(
  target: CopyTarget,
  writes: readonly ManifestWrite[],
  put: (write: ManifestWrite) => Promise<Result<unknown, CopyFailure>>,
): Promise<Result<null, CopyFailure>> {
  for (const stage of stagesOf(writes)) {
    const pushed = await forEachRequest(target, stage, put);
    if (!pushed.ok) return pushed;
  }
  return ok(null);
}

function expectedOf(
  target: CopyTarget,
  plan: CopyPlan,
  outcomes: ReadonlyMap<PlannedManifest, PartOutcome>,
): ManifestWrite[] {
  const tagged = new Set(plan.manifests.flatMap(({ tag, digest }) => (tag === null ? [] : digest)));
  return plan.manifests.flatMap((planned) => {
    const outcome = outcomes.get(planned);
    // The plan has a tagged accessory twice, and its tagged entry stands for both.
    const isTwin = planned.tag === null && tagged.has(planned.digest);
    // A child that was missing belonged to no image at the target, so no deletion takes it along.
    const isNewChild = outcome === "done" && !isAccessory(planned);
    if (planned === plan.root || isTwin || isNewChild || outcome === "deleted") return [];
    return writeOf(target, plan, planned);
  });
}

/** `deleted`: a user has deleted the accessory at either site, or replaced it at the source. */
type PartOutcome = "done" | "deleted";

/**
 * Pushes a child or an accessory. A target that deletes an image also leaves tombstones for its accessory
 * tags, and they must not strip the image of its signatures when the source brings it back. Such a tag is
 * restored before its image, because afterwards its tombstone looks like that of a deliberate deletion.
 */
async function putPart(
  { source, target, plan }: Planned,
  write: ManifestWrite,
): Promise<Result<PartOutcome, CopyFailure>> {
  const { root, manifests } = plan;
  const { signal } = source;
  const put = await putManifest(target, write, signal);
  if (!put.ok) return put;
  if (put.value === "done") return ok("done");
  const { tag } = write.planned;
  const { digest } = manifests.find((each) => tag?.startsWith(referrersTag(each.digest))) ?? root;
  const hasImage = await isStored(target, digest, signal);
  if (!hasImage.ok) return hasImage;
  if (hasImage.value) return ok("deleted");
  const current = await isCurrent(source, write);
  if (!current.ok) return current;
  if (!current.value) return ok("deleted");
  const restored = await putManifest(target, { ...write, tagVersion: undefined }, signal);
  return restored.ok ? ok("done") : restored;
}

async function isStored(
  { repository }: CopyTarget,
  digest: Digest,
  signal: AbortSignal | undefined,
): Promise<Result<boolean, RemoteFailure>> {
  const head = await repository.headManifest({ type: "digest", digest }, signal);
  // A pull policy answers 412 for an image that is there, for example without its signature. It would
  // answer 404 if the token had the scope to push.
  if (head.ok || head.error.status === 412) return ok(true);
  return head.error.code === "not-found" ? ok(false) : head;
}

/** Returns false if the source has deleted or replaced the manifest since the plan was made. */
export async function isCurrent(
  { repository, signal }: CopySource,
  { planned, reference }: ManifestWrite,
): Promise<Result<boolean, CopyFailure>> {
  const head = await repository.headManifest(reference, signal);
  if (head.ok) return ok((head.value.digest ?? planned.digest) === planned.digest);
  return head.error.code === "not-found" ? ok(false) : failedAt("source", head.error);
}

export async function putManifest(
  { repository }: CopyTarget,
  { planned, reference, tagVersion, pushedMs, ifStored }: ManifestWrite & { ifStored?: boolean },
  signal: AbortSignal | undefined,
): Promise<Result<"done" | "superseded", RemoteFailure>> {
  const content = { bytes: planned.content.bytes, mediaType: planned.manifest.mediaType };
  const options = { tagVersion, pushedMs, ifStored };
  const put = await repository.putManifest(reference, content, signal, options);
  if (put.ok) return ok("done");
  return isSuperseded(put.error) ? ok("superseded") : put;
}

/** Adds the subjects' planned referrers to their fallback tags, if the target needs those. */
export async function listReferrers(
  target: CopyTarget,
  { plan, subjects }: { readonly plan: CopyPlan; readonly subjects: readonly Digest[] },
  signal: AbortSignal | undefined,
): Promise<Result<unknown, RemoteFailure>> {
  const update = (subject: Digest) =>
    updateReferrersTag(target.repository, subject, plan.referrers.get(subject) ?? [], signal);
  const [first, ...others] = subjects;
  if (first === undefined) return ok(null);
  const listed = await update(first);
  return listed.ok && !listed.value.api ? await forEachRequest(target, others, update) : listed;
}
