// Copies an image, index or artifact between repositories of any two registries. Blobs go first,
// then manifests, and the root last, so its tag never points at an incomplete image.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Descriptor, Digest, Reference, RepositoryName } from "../model/index.ts";
import type { BandwidthLimiter } from "./bandwidth.ts";
import { copyBlobs } from "./copy-blobs.ts";
import { type CopyFailure, failedAt } from "./copy-failure.ts";
import { findWrites, putManifests } from "./copy-manifests.ts";
import { blobsOf, planCopy } from "./copy-plan.ts";
import type { MountCandidates } from "./mount-cache.ts";
import type { PlatformChoice } from "./platform.ts";
import type { UploadSessionStore } from "./push.ts";
import type { RemoteRepository } from "./remote.ts";

export interface CopySource {
  readonly repository: RemoteRepository;
  readonly reference: Reference;
  /** Null copies all platforms of an index. */
  readonly platform: PlatformChoice | null;
  /**
   * Also copies the referrers of the image and its children: signatures, SBOMs and attestations.
   */
  readonly referrers: boolean;
  /**
   * All tags of the source repository, if the caller has just listed them. This saves three
   * requests per manifest, which look for cosign's tags.
   */
  readonly tags?: ReadonlySet<string>;
  /** If true, the copy fails with `tag-moved` if the tag changes before the content has arrived. */
  readonly verifyTag?: boolean;
  /** If true, the children of an index that the source lacks are left out. */
  readonly sparse?: boolean;
  /** Children of an index that the target is known to have. They are neither read nor pushed. */
  readonly copiedChildren?: readonly Digest[];
  readonly signal: AbortSignal | undefined;
}

export interface CopyTarget {
  readonly repository: RemoteRepository;
  /** Null pushes by digest only. A digest must match the copied manifest. */
  readonly reference: Reference | null;
  /** The source repository, if both are in the same registry. */
  readonly mountFrom: RepositoryName | null;
  /** The number of concurrent blob transfers. Each uses a few hundred KiB of memory. */
  readonly blobsAtOnce: number;
  /**
   * What to do if the target has the reference. `rewrite`, the default, pushes every manifest
   * without asking. `replace` moves a tag that has another digest, and `keep` leaves it alone. If
   * the digest is the same, both copy only the missing accessories.
   */
  readonly existing?: "rewrite" | "replace" | "keep";
  /** If true, each tag is pushed with the version that it has at the source. */
  readonly carryTagVersion?: boolean;
  /** If true, each manifest is pushed with the push time that it has at the source. */
  readonly carryPushTime?: boolean;
  /** If true and the target has the root index, it is not asked for each of the children. */
  readonly assumeChildren?: boolean;
  /**
   * Other repositories of the target registry from which blobs can be mounted. Concurrent copies
   * that share `sessions` must share a mount cache too, or both may write to one upload.
   */
  readonly mounts?: MountCandidates;
  readonly limiter?: BandwidthLimiter;
  /** Uploads larger blobs in requests of this size. By default a blob is one stream. */
  readonly chunkBytes?: number;
  /** Lets a later copy, also in another process, resume the upload of a large blob. */
  readonly sessions?: UploadSessionStore;
}

/** `present` means that the target already had the blob. */
export type BlobOutcome = "copied" | "mounted" | "present";

/** Receives progress updates. Must not throw. */
export interface CopyObserver {
  planned(blobs: readonly Descriptor[], manifests: number): void;
  /** `bytes` is the blob's progress so far. It decreases if a retry resends data. */
  moved(blob: Descriptor, bytes: number): void;
  finished(blob: Descriptor, outcome: BlobOutcome): void;
}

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
  const planned = await planCopy(source);
  if (!planned.ok) return failedAt("source", planned.error);
  const plan = planned.value;
  const { root } = plan;
  if (target.reference?.type === "digest" && target.reference.digest !== root.digest) {
    const message = `the source is ${root.digest}, not ${target.reference.digest}`;
    return err({ code: "digest-differs", message });
  }
  const found = await findWrites(target, plan, source.signal);
  if (!found.ok) return failedAt("target", found.error);
  const artifact = { digest: root.digest, mediaType: root.manifest.mediaType };
  if (found.value === "kept") {
    const blobs = { copied: 0, mounted: 0, present: 0 };
    return ok({ outcome: "kept", ...artifact, manifests: 0, blobs, bytes: 0 });
  }
  const writes = found.value;
  const needed = blobsOf(writes.filter((write) => !write.isPresent).map((write) => write.planned));
  observer.planned(needed, writes.length);
  const tally = await copyBlobs({ source, target, observer }, needed);
  if (!tally.ok) return failedAt("target", tally.error);
  if (source.verifyTag === true && writes.length > 0) {
    const verified = await verifyTag(source, plan.requested);
    if (!verified.ok) return failedAt("source", verified.error);
  }
  const put = await putManifests(target, { plan, writes }, source.signal);
  if (!put.ok) return failedAt("target", put.error);
  const { bytes, ...blobs } = tally.value;
  const manifests = writes.filter((write) => !write.isPresent).length;
  const outcome = manifests === 0 ? "present" : "copied";
  return ok({
    outcome: put.value === "superseded" ? "kept" : outcome,
    ...artifact,
    manifests,
    blobs,
    bytes,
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
