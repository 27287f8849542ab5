// Copies one artifact and its tags. It reads by digest, so a tag that moves in Harbor meanwhile cannot
// pair one image with the times of another.

import { IoError, ok } from "@sampan/env";
import type { Reference, RepositoryName, Tag } from "@sampan/oci/model";
import {
  type CopyFailure,
  type CopyObserver,
  copyArtifact,
  isSuperseded,
  type RemoteManifest,
  type RemoteRepository,
} from "@sampan/oci/remote";
import { pullPolicyMessages } from "../pull-policies.ts";
import { type Artifact, type BoundedSet, findArtifact, subjectOf } from "./listing.ts";
import type { Run } from "./run.ts";

export interface Transfer {
  readonly artifact: Artifact;
  /** False if Sampan lacks only tags. */
  readonly isAbsent: boolean;
  readonly tags: readonly {
    readonly tag: Tag;
    readonly tagVersion: number;
    readonly pushedMs: number;
  }[];
}

export interface Destination {
  readonly repository: RepositoryName;
  /** The digests that Sampan is known to have there. */
  readonly present: BoundedSet;
}

const blobsAtOnce = 3;
/** Harbor's status for a pull that a policy denies. */
const preconditionFailed = 412;

export async function transfer(run: Run, to: Destination, what: Transfer): Promise<void> {
  const { digest } = what.artifact;
  await run.attempt(subjectOf(to.repository, digest), async () => {
    try {
      await pushAll(run, to, what);
    } catch (error) {
      if (!(error instanceof IoError) || error.code !== "refused") throw error;
      // An artifact that Harbor has deleted since it was listed is not missing.
      if ((await findArtifact(run.harbor.api, to.repository, digest)) !== null) throw error;
    }
  });
}

async function pushAll(run: Run, to: Destination, what: Transfer): Promise<void> {
  const { artifact, tags } = what;
  const { repository, present } = to;
  const { signal } = run;
  const source = run.harbor.remote.repository(repository);
  const target = run.damagedBlobs.guard(run.sampan.remote.repository(repository));
  const byDigest: Reference = { type: "digest", digest: artifact.digest };
  const manifest = await source.getManifest(byDigest, signal);
  if (!manifest.ok) throw refusal({ ...manifest.error, side: "source" });

  /** Returns false if the tag is immutable, or a user has pushed it since it was compared. */
  const copy = async (reference: Reference, root: RemoteManifest): Promise<boolean> => {
    const getManifest: RemoteRepository["getManifest"] = async (asked) =>
      asked === byDigest ? ok(root) : source.getManifest(asked, signal);
    // The upload retries too, and the two limits multiply.
    const getBlob: RemoteRepository["getBlob"] = (digest, options) =>
      source.getBlob(digest, { ...options, faultsMax: 1 });
    const copiedChildren = artifact.children.filter((child) => present.has(child));
    const mounts = run.mounts.forRepository(repository);
    const copied = await copyArtifact(
      {
        repository: { ...source, getManifest, getBlob },
        reference: byDigest,
        platform: null,
        referrers: false,
        copiedChildren,
        signal,
      },
      {
        repository: target,
        reference,
        mountFrom: null,
        blobsAtOnce,
        mounts,
        carryTagVersion: true,
        carryPushTime: true,
      },
      countBytes(run),
    );
    if (copied.ok) return copied.value.outcome !== "kept";
    if (reference.type === "tag" && isImmutable(copied.error)) return false;
    throw refusal(copied.error);
  };

  let remaining = tags;
  if (what.isAbsent) {
    const pushedMs = artifact.pushed_ms;
    const [first, ...others] = tags;
    if (
      first !== undefined &&
      (await copy({ type: "tag", tag: first.tag }, { ...manifest.value, ...first }))
    ) {
      remaining = others;
    } else await copy(byDigest, { ...manifest.value, ...(pushedMs > 0 && { pushedMs }) });
    present.add(artifact.digest);
    run.count("copied");
  }
  for (const { tag, ...state } of remaining) {
    const put = await target.putManifest({ type: "tag", tag }, manifest.value, signal, state);
    if (put.ok || isSuperseded(put.error)) continue;
    const type = isImmutable(put.error) ? "conflict" : "missing";
    run.report(type, subjectOf(repository, tag), refusal(put.error).message);
  }
}

function isImmutable({ side, status }: CopyFailure): boolean {
  return side !== "source" && status === preconditionFailed;
}

function refusal({ side, status, code, message }: CopyFailure): IoError {
  if (side === "source" && status === preconditionFailed) {
    return new IoError("refused", pullPolicyMessages.denies);
  }
  const isHarbors = side === "source" || code === "source-incomplete";
  return new IoError(
    "refused",
    `${isHarbors ? "Harbor cannot serve it" : "Sampan refuses it"}: ${message}`,
  );
}

function countBytes(run: Run): CopyObserver {
  const sent = new Map<string, number>();
  return {
    planned() {},
    finished() {},
    moved({ digest }, bytes) {
      run.count("bytes", bytes - (sent.get(digest) ?? 0));
      sent.set(digest, bytes);
    },
  };
}
