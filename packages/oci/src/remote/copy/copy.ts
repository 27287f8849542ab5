// Copies an image, index or artifact between repositories of any two registries. Blobs go first,
// then manifests, and the root last, so its tag never points at an incomplete image.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Digest } from "../../model/index.ts";
import { type BlobOutcome, type CopyObserver, copyBlobs } from "./copy-blobs.ts";
import { type CopyFailure, failedAt } from "./copy-failure.ts";
import { restoreLost } from "./copy-lost.ts";
import { findWrites, type Planned, putManifests } from "./copy-manifests.ts";
import { blobsOf, type CopySource, planCopy } from "./copy-plan.ts";
import type { CopyTarget } from "./copy-target.ts";

export interface CopyReport {
  /**
   * `present`: the target had everything. `kept`: its tag was left alone, because of `existing` or
   * because the target has a newer version of the tag.
   */
  readonly outcome: "copied" | "present" | "kept";
  readonly digest: Digest;
  readonly mediaType: string;
  /** The number of manifests that the target lacked, or all of them for `rewrite`. */
  readonly manifests: number;
  readonly blobs: Readonly<Record<BlobOutcome, number>>;
  /** The total size of the blobs that were copied. */
  readonly bytes: number;
  /** How much of `bytes` did not travel, because of deltas. Absent if none was used. */
  readonly savedBytes?: number;
}

/**
 * Rejections are returned, and a broken registry or wrong bytes throw an IoError. `classifyFailure`
 * and `classifyError` tell whether a retry can succeed.
 */
export async function copyArtifact(
  source: CopySource,
  target: CopyTarget,
  observer: CopyObserver,
): Promise<Result<CopyReport, CopyFailure>> {
  const planned = await planCopy(source, target);
  if (!planned.ok) return failedAt("source", planned.error);
  const plan = (await source.rewrite?.(planned.value)) ?? planned.value;
  const { root } = plan;
  if (target.reference?.type === "digest" && target.reference.digest !== root.digest) {
    const what = root.digest === planned.value.root.digest ? "source" : "result";
    const message = `the ${what} is ${root.digest}, not ${target.reference.digest}`;
    return err({ code: "digest-differs", message });
  }
  return await writePlan({ source, target, observer, plan }, { isRetry: false });
}

async function writePlan(
  copying: Planned,
  { isRetry }: { readonly isRetry: boolean },
): Promise<Result<CopyReport, CopyFailure>> {
  const { source, target, observer, plan } = copying;
  const { root } = plan;
  const found = await findWrites(target, plan, source.signal);
  if (!found.ok) return failedAt("target", found.error);
  const artifact = { digest: root.digest, mediaType: root.manifest.mediaType };
  if (found.value === "kept") {
    const blobs = { copied: 0, mounted: 0, present: 0 };
    return ok({ outcome: "kept", ...artifact, manifests: 0, blobs, bytes: 0 });
  }
  const { writes } = found.value;
  const ifStored = found.value.ifStored && !isRetry;
  const missing = writes.filter((write) => !write.isPresent).map((write) => write.planned);
  const needed = blobsOf(missing);
  observer.planned(needed, writes.length);
  const tally = await copyBlobs(copying, needed);
  if (!tally.ok) return failedAt("target", tally.error);
  if (source.verifyTag === true && writes.length > 0) {
    const verified = await verifyTag(source, plan.requested);
    if (!verified.ok) return failedAt("source", verified.error);
  }
  await target.beforeManifests?.(plan);
  const put = await putManifests(copying, { writes, ifStored });
  // The target has deleted the image meanwhile, so its accessories must be copied too.
  if (ifStored && !put.ok && put.error.errors?.some(({ code }) => code === "MANIFEST_BLOB_UNKNOWN"))
    return await writePlan(copying, { isRetry: true });
  if (!put.ok) return failedAt("target", put.error);
  const restored = await restoreLost(copying, put.value.expected);
  if (!restored.ok) return failedAt("target", restored.error);
  const { bytes, savedBytes, ...blobs } = tally.value;
  const manifests = new Set([...missing, ...restored.value.manifests]).size;
  const outcome = manifests === 0 ? "present" : "copied";
  return ok({
    outcome: put.value.isSuperseded ? "kept" : outcome,
    ...artifact,
    manifests,
    blobs,
    bytes: bytes + restored.value.bytes,
    ...(savedBytes > 0 && { savedBytes }),
  });
}

/** Checks that the source's tag still has the digest that was copied. */
async function verifyTag(
  { repository, reference, signal }: CopySource,
  digest: Digest,
): Promise<Result<null, CopyFailure>> {
  if (reference.type !== "tag") return ok(null);
  const head = await repository.headManifest(reference, signal);
  if (!head.ok && head.error.code !== "not-found") return head;
  if (head.ok && (head.value.digest ?? digest) === digest) return ok(null);
  const change = head.ok ? `moved from ${digest} to ${head.value.digest}` : "was deleted";
  const message = `the tag ${reference.tag} ${change} at the source during the copy`;
  return err({ code: "tag-moved", message });
}
