// Finds the manifests of a copy that the target lacks, and pushes them in the plan's order.

import type { Result } from "@sampan/env";
import { ok } from "@sampan/env";
import {
  type Digest,
  isNewerTagState,
  type Reference,
  requiredManifests,
} from "../../model/index.ts";
import { updateReferrersTag } from "../distribution/referrers-tag.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { isSuperseded, type WriteState } from "../tag-versions.ts";
import { type CopyPlan, isAccessory, type PlannedManifest } from "./copy-plan.ts";
import type { CopyTarget } from "./copy-target.ts";

export interface ManifestWrite {
  readonly planned: PlannedManifest;
  readonly reference: Reference;
  readonly tagVersion: number | undefined;
  readonly pushedMs: number | undefined;
  /** True if the target has the content, so that the push only corrects its version or time. */
  readonly isPresent: boolean;
}

/** What the target has under a reference. `outdated` needs a new version or push time. */
type Comparison = "missing" | "present" | "outdated" | "kept";

/** Returns `kept` if the root's tag must stay as it is. */
export async function findWrites(
  target: CopyTarget,
  plan: CopyPlan,
  signal: AbortSignal | undefined,
): Promise<Result<ManifestWrite[] | "kept", RemoteFailure>> {
  if ((target.existing ?? "rewrite") === "rewrite") {
    return ok(plan.manifests.map((planned) => writeOf(target, plan, planned)));
  }
  const root = await compare(target, writeOf(target, plan, plan.root), signal);
  if (!root.ok) return root;
  if (root.value === "kept") return ok("kept");
  const writes: ManifestWrite[] = [];
  const hasChildren = target.assumeChildren === true && root.value !== "missing";
  const children = hasChildren ? requiredManifests(plan.root.manifest) : [];
  const assumed = new Set(children.map(({ digest }) => digest));
  for (const planned of plan.manifests) {
    if (planned.tag === null && assumed.has(planned.digest)) continue;
    const write = writeOf(target, plan, planned);
    const found = planned === plan.root ? root : await compare(target, write, signal);
    if (!found.ok) return found;
    if (found.value === "missing") writes.push(write);
    // Only tags and the root are corrected: an untagged child or accessory is never listed by time.
    const isListed = planned === plan.root || planned.tag !== null;
    if (found.value === "outdated" && isListed) writes.push({ ...write, isPresent: true });
  }
  return ok(writes);
}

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
  /** What the target must still have now that the root is written. Empty if it was not written. */
  readonly expected: readonly ManifestWrite[];
}

export async function putManifests(
  target: CopyTarget,
  { plan, writes }: { readonly plan: CopyPlan; readonly writes: readonly ManifestWrite[] },
  signal: AbortSignal | undefined,
): Promise<Result<ManifestsPut, RemoteFailure>> {
  const settled = new Set([plan.root]);
  for (const write of writes) {
    const { planned } = write;
    if (planned === plan.root) continue;
    const put = await putPart(target, plan, write, signal);
    if (!put.ok) return put;
    // A child that was missing did not belong to an image at the target, so no deletion takes it along.
    if (!isAccessory(planned) || put.value === "deleted") settled.add(planned);
  }
  // The accessories are listed before the tag appears, so a signed image is never seen unsigned.
  const subject = plan.root.manifest.subject?.digest;
  const subjects = [...plan.referrers.keys()];
  const others = subjects.filter((digest) => digest !== subject);
  const listed = await listReferrers(target, { plan, subjects: others }, signal);
  if (!listed.ok) return listed;
  const root = writes.find((write) => write.planned === plan.root);
  const put = root === undefined ? ok("done" as const) : await putManifest(target, root, signal);
  if (!put.ok) return put;
  if (put.value === "superseded") return ok({ isSuperseded: true, expected: [] });
  // If the root is an accessory itself, it can be listed only once it exists.
  const own = subjects.filter((digest) => digest === subject);
  const added = await listReferrers(target, { plan, subjects: own }, signal);
  if (!added.ok) return added;
  const isChecked = root !== undefined && (target.existing ?? "rewrite") !== "rewrite";
  const expected = isChecked ? plan.manifests.filter((planned) => !settled.has(planned)) : [];
  return ok({ isSuperseded: false, expected: expected.map((each) => writeOf(target, plan, each)) });
}

/**
 * Pushes a child or an accessory. A target that deletes an image also leaves tombstones for its accessory
 * tags, and they must not strip the image of its signatures when the source brings it back. Returns
 * `deleted` if the image is there, because the accessory was then deleted on purpose.
 */
async function putPart(
  target: CopyTarget,
  { root }: CopyPlan,
  write: ManifestWrite,
  signal: AbortSignal | undefined,
): Promise<Result<"done" | "superseded" | "deleted", RemoteFailure>> {
  const put = await putManifest(target, write, signal);
  if (!put.ok || put.value === "done") return put;
  const image = await readState(target, { type: "digest", digest: root.digest }, signal);
  if (image.ok) return ok("deleted");
  if (image.error.code !== "not-found") return image;
  // An older tag may have been deleted too, so its accessory waits until the target has accepted it.
  if ((root.content.tagVersion ?? 0) <= (write.tagVersion ?? 0)) return put;
  return await putManifest(target, { ...write, tagVersion: undefined }, signal);
}

export async function putManifest(
  { repository }: CopyTarget,
  { planned, reference, tagVersion, pushedMs }: ManifestWrite,
  signal: AbortSignal | undefined,
): Promise<Result<"done" | "superseded", RemoteFailure>> {
  const content = { bytes: planned.content.bytes, mediaType: planned.manifest.mediaType };
  const put = await repository.putManifest(reference, content, signal, { tagVersion, pushedMs });
  if (put.ok) return ok("done");
  return isSuperseded(put.error) ? ok("superseded") : put;
}

/** Adds the subjects' planned referrers to their fallback tags, if the target needs those. */
export async function listReferrers(
  { repository }: CopyTarget,
  { plan, subjects }: { readonly plan: CopyPlan; readonly subjects: readonly Digest[] },
  signal: AbortSignal | undefined,
): Promise<Result<null, RemoteFailure>> {
  for (const subject of subjects) {
    const descriptors = plan.referrers.get(subject) ?? [];
    const listed = await updateReferrersTag(repository, subject, descriptors, signal);
    if (!listed.ok) return listed;
  }
  return ok(null);
}
