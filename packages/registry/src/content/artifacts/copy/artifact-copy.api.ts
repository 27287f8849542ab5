// Copies an artifact to another repository. No bytes move: blobs are mounted and manifests are pushed as
// a client would do it, so the quota, immutable tags and garbage collection apply as they do to a push.
// The artifact and its tags come last, so a tag never points to an incomplete copy.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest, Manifest, RepositoryName, Tag } from "@sampan/oci/model";
import { type CommitFailure, snapshotPerRead, withSnapshot } from "../../../base/index.ts";
import { type BlobMountFailure, findBlob, mountBlob } from "../../blobs/blob-links.ts";
import { readContents } from "../../manifests/batch-lookups.ts";
import {
  type ManifestContent,
  manifestOutlines,
  outlineOf,
} from "../../manifests/content-records.ts";
import type { ManifestPushFailure } from "../../manifests/manifest-push.ts";
import { pushTagsMax, putManifest } from "../../manifests/manifest-push.ts";
import type { ListedManifest } from "../../manifests/manifests.ts";
import { findListedManifest, statManifest } from "../../manifests/manifests.ts";
import {
  finishDeletion,
  isBeingDeleted,
  withReleasedQuota,
} from "../../repositories/repository-removal.ts";
import { accessoryTagsOf } from "../../tags/accessory-tags.ts";
import type { ArtifactContent } from "../artifact-content.store.ts";
import { referrersOf, tagsOf } from "../deletion/dependants.store.ts";

export interface ArtifactCopy {
  readonly from: RepositoryName;
  readonly to: RepositoryName;
  readonly digest: Digest;
  /** The only tag of the artifact to copy. Without it, all are copied. */
  readonly tag?: string | undefined;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type CopyFailure =
  | { readonly code: "manifest-unknown" }
  | { readonly code: "tag-moved"; readonly tag: string }
  | ManifestPushFailure
  | BlobMountFailure
  | CommitFailure;

export interface CopyDeps {
  readonly store: Store;
  readonly artifactContent: ArtifactContent;
}

/**
 * Copies the artifact with its tags, the children of an index, and all of their accessories. After a
 * failure, the target may have some children and accessories without the artifact.
 */
export async function copyArtifact(
  deps: CopyDeps,
  copy: ArtifactCopy,
): Promise<Result<null, CopyFailure>> {
  // An unfinished deletion of the target would remove the blob links that the copy creates.
  if (await snapshotPerRead(deps.store)((reader) => isBeingDeleted(reader, copy.to))) {
    const emptied = await finishDeletion(deps.store, copy.to);
    if (!emptied.ok) return emptied;
  }
  const plan = await planCopy(deps.store, copy);
  if (copy.tag !== undefined && !plan.get(copy.digest)?.some((tag) => tag === copy.tag))
    return err({ code: "tag-moved", tag: copy.tag });
  const done = await copyRest(deps, copy, { plan, copied: new Set() });
  if (!done.ok || plan.size === 1) return done;
  // Retention may have deleted the target's artifact meanwhile, together with what was copied before it.
  const kept = await withSnapshot(deps.store, (at) => presentOf(at, copy.to, [...plan.keys()]));
  if (!kept.includes(copy.digest)) return done;
  const again = await copyRest(deps, copy, { plan, copied: new Set(kept) });
  // The source may have deleted the missing accessory too.
  return again.ok || again.error.code !== "manifest-unknown" ? again : done;
}

/** Copies the artifact itself last, so that it is never seen without its signatures. */
async function copyRest(
  deps: CopyDeps,
  copy: ArtifactCopy,
  progress: Progress,
): Promise<Result<null, CopyFailure>> {
  const others = [...progress.plan.keys()].filter((digest) => digest !== copy.digest);
  for (const digest of [...others, copy.digest]) {
    const done = await copyTree(deps, copy, digest, progress);
    if (!done.ok) return done;
  }
  return ok(null);
}

/** The manifests to copy, each with the tags that it gets in the target. */
type CopyPlan = ReadonlyMap<Digest, readonly Tag[]>;

async function planCopy(
  store: Store,
  { from, digest: root, tag: only }: ArtifactCopy,
): Promise<CopyPlan> {
  const read = snapshotPerRead(store);
  const plan = new Map<Digest, Tag[]>();
  const add = (digest: Digest, tag?: Tag): void => {
    const tags = plan.get(digest) ?? [];
    if (tag !== undefined) tags.push(tag);
    plan.set(digest, tags);
  };
  add(root);
  await read(async (reader) => {
    for await (const tag of tagsOf(reader, { repository: from, digest: root })) {
      if (tag === (only ?? tag)) add(root, tag);
    }
  });
  // The iterator of a map also visits the entries that are added meanwhile.
  for (const digest of plan.keys()) {
    const of = { repository: from, digest };
    await read(async (reader) => {
      const children = (await manifestOutlines.get(reader, digest))?.children ?? [];
      for (const child of await presentOf(reader, from, children)) add(child);
      for (const attached of await accessoryTagsOf(reader, of)) add(attached.digest, attached.tag);
    });
    for await (const referrer of referrersOf(read, of)) add(referrer);
  }
  return plan;
}

interface Progress {
  readonly plan: CopyPlan;
  readonly copied: Set<Digest>;
}

/** Copies one manifest, after its children. */
async function copyTree(
  deps: CopyDeps,
  copy: ArtifactCopy,
  digest: Digest,
  progress: Progress,
): Promise<Result<null, CopyFailure>> {
  if (progress.copied.has(digest)) return ok(null);
  progress.copied.add(digest);
  const source = await readSource(deps, copy, digest);
  if (source === null) return err({ code: "manifest-unknown" });
  for (const child of source.children) {
    const done = await copyTree(deps, copy, child, progress);
    if (!done.ok) return done;
  }
  const mounted = await mountBlobs(deps, copy, source.blobs);
  return mounted.ok ? pushCopy(deps, copy, source, progress.plan.get(digest) ?? []) : mounted;
}

interface Source {
  readonly listed: ListedManifest;
  readonly manifest: Manifest;
  readonly content: ManifestContent;
  /** The blobs to mount. */
  readonly blobs: readonly Digest[];
  /** The children that exist in the repository. A sparse index lacks some. */
  readonly children: readonly Digest[];
  readonly isSparse: boolean;
}

async function readSource(
  { store, artifactContent }: CopyDeps,
  { from, to }: ArtifactCopy,
  digest: Digest,
): Promise<Source | null> {
  return withSnapshot(store, async (snapshot) => {
    const listed = await findListedManifest(snapshot, from, { type: "digest", digest });
    if (listed === null) return null;
    const manifest = await artifactContent.manifest(snapshot, listed, (parsed) => parsed);
    const [content = null] = await readContents(snapshot, [digest]);
    if (manifest === null || content === null) return null;
    const { blobs: required, children, optionalBlobs = [] } = outlineOf(manifest);
    const optional: Digest[] = [];
    for (const blob of optionalBlobs) {
      if ((await findBlob(snapshot, from, blob)) !== null) optional.push(blob);
    }
    const there = await presentOf(snapshot, from, children);
    const isThere = (await statManifest(snapshot, to, { type: "digest", digest })) !== null;
    // A target that has the manifest may still lack its foreign layers.
    const blobs = isThere ? optional : [...required, ...optional];
    const present = new Set([...there, ...optional]);
    const isSparse = children.some((child) => !present.has(child));
    return { listed, manifest, content, blobs, children: there, isSparse };
  });
}

async function presentOf(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<readonly Digest[]> {
  const found = await Promise.all(
    digests.map((digest) => statManifest(reader, repository, { type: "digest", digest })),
  );
  return digests.filter((_, index) => found[index] !== null);
}

async function mountBlobs(
  { store }: CopyDeps,
  { from, to, nowMs }: ArtifactCopy,
  digests: readonly Digest[],
): Promise<Result<null, CopyFailure>> {
  for (const digest of digests) {
    const mounted = await withReleasedQuota(store, to, () =>
      mountBlob(store, { from, repository: to, digest, nowMs }),
    );
    if (!mounted.ok) return mounted;
  }
  return ok(null);
}

async function pushCopy(
  { store }: CopyDeps,
  { to, actor, nowMs }: ArtifactCopy,
  { listed, manifest, content, isSparse }: Source,
  tags: readonly Tag[],
): Promise<Result<null, CopyFailure>> {
  const { digest, bytes } = listed;
  const push = { repository: to, digest, manifest, bytes, content, actor, nowMs };
  for (let start = 0; start === 0 || start < tags.length; start += pushTagsMax) {
    const some = tags.slice(start, start + pushTagsMax);
    const pushed = await putManifest(store, {
      ...push,
      tags: some,
      cause: { type: "copy" },
      origin: { type: "copy" },
      sparse: isSparse,
    });
    if (!pushed.ok) return pushed;
  }
  return ok(null);
}
