// The target's retention can delete an image with its children and accessories during a copy, after the copy
// has found them there. The push of the root then brings back only the root, so the rest is checked again.

import { ok, type Result } from "@sampan/env";
import type { Reference } from "../../model/index.ts";
import type { RemoteRepository } from "../remote.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { type Copying, copyBlobs } from "./copy-blobs.ts";
import { listReferrers, type ManifestWrite, putManifest } from "./copy-manifests.ts";
import { blobsOf, type CopyPlan, isAccessory, type PlannedManifest } from "./copy-plan.ts";

type Planned = Copying & { readonly plan: CopyPlan };

interface Restored {
  readonly manifests: readonly PlannedManifest[];
  readonly bytes: number;
}

/** Call it after the push of the root. Pushes those of `expected` that the target lacks. */
export async function restoreLost(
  copying: Planned,
  expected: readonly ManifestWrite[],
): Promise<Result<Restored, RemoteFailure>> {
  const { source, target, plan } = copying;
  const { signal } = source;
  const lost = await findLost(copying, expected);
  const manifests = lost.map((write) => write.planned);
  if (lost.length === 0) return ok({ manifests, bytes: 0 });
  const tally = await copyBlobs(copying, blobsOf(manifests));
  if (!tally.ok) return tally;
  for (const write of lost) {
    let put = await putManifest(target, write, signal);
    // The deletion of the image has left a tombstone for this tag.
    if (put.ok && put.value === "superseded")
      put = await putManifest(target, { ...write, tagVersion: undefined }, signal);
    if (!put.ok) return put;
  }
  const subjects = [
    ...new Set(manifests.flatMap(({ manifest }) => manifest.subject?.digest ?? [])),
  ];
  const listed = await listReferrers(target, { plan, subjects }, signal);
  return listed.ok ? ok({ manifests, bytes: tally.value.bytes }) : listed;
}

async function findLost(
  { source, target, plan }: Planned,
  expected: readonly ManifestWrite[],
): Promise<ManifestWrite[]> {
  const lacks = async (repository: RemoteRepository, reference: Reference) => {
    const head = await repository.headManifest(reference, source.signal);
    return !head.ok && head.error.code === "not-found";
  };
  const lost: ManifestWrite[] = [];
  for (const write of expected) {
    if (!(await lacks(target.repository, write.reference))) continue;
    // The source may have deleted a signature meanwhile, and replicated that.
    const isRevoked =
      isAccessory(write.planned) && (await lacks(source.repository, write.reference));
    if (!isRevoked) lost.push(write);
  }
  if (lost.length === 0) return lost;
  // A deletion after the push of the root stands.
  return (await lacks(target.repository, { type: "digest", digest: plan.root.digest })) ? [] : lost;
}
