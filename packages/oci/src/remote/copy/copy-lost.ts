// The target's retention can delete an image with its children and accessories during a copy, after the copy
// has found them there. The push of the root then brings back only the root, so the rest is checked again.
// A tombstone that appears meanwhile stands, because `Sampan-If-Stored` covers the deletion of the image.

import { ok, type Result } from "@sampan/env";
import type { Reference } from "../../model/index.ts";
import { copyBlobs } from "./copy-blobs.ts";
import type { CopyFailure } from "./copy-failure.ts";
import {
  isCurrent,
  listReferrers,
  type ManifestWrite,
  type Planned,
  putInStages,
  putManifest,
} from "./copy-manifests.ts";
import { blobsOf, isAccessory, type PlannedManifest } from "./copy-plan.ts";
import { forEachRequest } from "./copy-requests.ts";

interface Restored {
  readonly manifests: readonly PlannedManifest[];
  readonly bytes: number;
}

/** Call it after the push of the root. Pushes those of `expected` that the target lacks. */
export async function restoreLost(
  copying: Planned,
  expected: readonly ManifestWrite[],
): Promise<Result<Restored, CopyFailure>> {
  const { source, target, plan } = copying;
  const { signal } = source;
  const found = await findLost(copying, expected);
  if (!found.ok) return found;
  const lost = found.value;
  const manifests = lost.map((write) => write.planned);
  if (lost.length === 0) return ok({ manifests, bytes: 0 });
  const tally = await copyBlobs(copying, blobsOf(manifests));
  if (!tally.ok) return tally;
  const put = await putInStages(target, lost, (write) => putManifest(target, write, signal));
  if (!put.ok) return put;
  const subjects = [
    ...new Set(manifests.flatMap(({ manifest }) => manifest.subject?.digest ?? [])),
  ];
  const listed = await listReferrers(target, { plan, subjects }, signal);
  return listed.ok ? ok({ manifests, bytes: tally.value.bytes }) : listed;
}

async function findLost(
  { source, target, plan }: Planned,
  expected: readonly ManifestWrite[],
): Promise<Result<ManifestWrite[], CopyFailure>> {
  const isMissing = async (reference: Reference) => {
    const head = await target.repository.headManifest(reference, source.signal);
    return !head.ok && head.error.code === "not-found";
  };
  const found = new Set<ManifestWrite>();
  const checked = await forEachRequest(target, expected, async (write) => {
    if (!(await isMissing(write.reference))) return ok(null);
    const current = isAccessory(write.planned) ? await isCurrent(source, write) : ok(true);
    if (current.ok && current.value) found.add(write);
    return current;
  });
  if (!checked.ok) return checked;
  const lost = expected.filter((write) => found.has(write));
  if (lost.length === 0) return ok(lost);
  // A deletion after the push of the root stands.
  return ok((await isMissing({ type: "digest", digest: plan.root.digest })) ? [] : lost);
}
