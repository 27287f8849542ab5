// Plans a copy: walks the source's manifests from the root down, including their referrers, and
// lists the manifests and blobs to transfer.

import type { Result } from "@sampan/env";
import { err, IoError, ok } from "@sampan/env";
import type { Descriptor, Digest, Manifest, Reference, Tag } from "../../model/index.ts";
import {
  formatReference,
  isManifestMediaType,
  parseManifest,
  referrerArtifactType,
  requiredBlobs,
  requiredManifests,
} from "../../model/index.ts";
import type { RemoteManifest } from "../distribution/manifests.ts";
import { referrersTag } from "../distribution/referrers.ts";
import type { BlobSource } from "../distribution/uploads.ts";
import type { RemoteRepository } from "../remote.ts";
import type { CopyFailure } from "./copy-failure.ts";
import type { PlatformChoice } from "./platform.ts";
import {
  choosePlatform,
  formatPlatform,
  isPlatform,
  platformOfConfig,
  platformsOf,
} from "./platform.ts";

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
  /** Changes what is copied, before anything is written. */
  readonly rewrite?: ((plan: CopyPlan) => Promise<CopyPlan>) | undefined;
  readonly signal: AbortSignal | undefined;
}

export interface PlannedManifest {
  readonly digest: Digest;
  readonly content: RemoteManifest;
  readonly manifest: Manifest;
  /** A tag to push it under, for cosign artifacts that can be found only by tag. */
  readonly tag: Tag | null;
}

export interface CopyPlan {
  /** Each manifest follows its dependencies; the root is last. */
  readonly manifests: readonly PlannedManifest[];
  readonly root: PlannedManifest;
  /** The digest of the source's reference. It is not the root's if a platform was chosen. */
  readonly requested: Digest;
  /** The planned manifests that have a subject, by the subject's digest. */
  readonly referrers: ReadonlyMap<Digest, readonly Descriptor[]>;
  /** Blobs that a rewrite has created, and that the source therefore lacks. */
  readonly localBlobs?: ReadonlyMap<Digest, BlobSource>;
}

/** Limits that stop a source with an endless graph of manifests. */
const manifestsMax = 5_000;
const manifestBytesSumMax = 256 * 1024 * 1024;
const configBytesMax = 8 * 1024 * 1024;
/** The suffixes of cosign's `sha256-<hex>` tags for signatures, attestations and SBOMs. */
const cosignSuffixes = ["sig", "att", "sbom"] as const;

/** A plan under construction. */
interface Draft {
  readonly source: CopySource;
  readonly manifests: PlannedManifest[];
  readonly seen: Set<Digest>;
  readonly referrers: Map<Digest, readonly Descriptor[]>;
  bytes: number;
}

export async function planCopy(source: CopySource): Promise<Result<CopyPlan, CopyFailure>> {
  const draft: Draft = {
    source,
    manifests: [],
    seen: new Set(source.copiedChildren),
    referrers: new Map(),
    bytes: 0,
  };
  const named = await readManifest(draft, source.reference);
  if (!named.ok) return named;
  const root = await chooseRoot(draft, named.value);
  if (!root.ok) return root;
  draft.seen.add(root.value.digest);
  const needed = await addNeeds(draft, root.value);
  if (!needed.ok) return needed;
  if (source.referrers) {
    const added = await addReferrers(draft, root.value);
    if (!added.ok) return added;
    const { subject } = root.value.manifest;
    if (subject !== null) draft.referrers.set(subject.digest, [referrerOf(root.value)]);
  }
  draft.manifests.push(root.value);
  return ok({
    manifests: draft.manifests,
    root: root.value,
    requested: named.value.digest,
    referrers: draft.referrers,
  });
}

function referrerOf({ digest, content, manifest }: PlannedManifest): Descriptor {
  return {
    mediaType: manifest.mediaType,
    digest,
    size: content.bytes.length,
    artifactType: referrerArtifactType(manifest),
    annotations: manifest.annotations,
    platform: null,
    urls: [],
  };
}

async function readManifest(
  draft: Draft,
  reference: Reference,
): Promise<Result<PlannedManifest, CopyFailure>> {
  const { repository, signal } = draft.source;
  const content = await repository.getManifest(reference, signal);
  if (!content.ok) return content;
  draft.bytes += content.value.bytes.length;
  if (draft.bytes > manifestBytesSumMax) {
    throw new IoError("too-large", `the manifests are larger than ${manifestBytesSumMax} bytes`);
  }
  const { digest, bytes, mediaType } = content.value;
  const manifest = parseManifest(bytes, mediaType);
  if (manifest.ok) {
    return ok({ digest, content: content.value, manifest: manifest.value, tag: null });
  }
  const message = `${formatReference(reference)} at the source: ${manifest.error.message}`;
  return err({ code: "manifest-invalid", message });
}

/** Returns the requested manifest or, for an index, its child for the requested platform. */
async function chooseRoot(
  draft: Draft,
  named: PlannedManifest,
): Promise<Result<PlannedManifest, CopyFailure>> {
  const { platform, repository, signal } = draft.source;
  if (platform === null) return ok(named);
  if (named.manifest.type === "index") {
    const child = choosePlatform(named.manifest, platform);
    if (child !== null) return await readChild(draft, child);
    return platformMissing(platform, platformsOf(named.manifest));
  }
  const { config } = named.manifest;
  const blob = await repository.getBlob(config.digest, { size: config.size, ...given(signal) });
  if (!blob.ok) return blob;
  const own = platformOfConfig(await readBounded(blob.value.stream));
  if (own !== null && isPlatform(own, platform)) return ok(named);
  return platformMissing(platform, own === null ? [] : [formatPlatform(own)]);
}

function platformMissing(
  platform: PlatformChoice,
  offered: readonly string[],
): Result<never, CopyFailure> {
  const there =
    offered.length === 0 ? "it specifies no platform" : `it is for ${offered.join(", ")}`;
  const message = `the source is not for ${formatPlatform(platform)}: ${there}`;
  return err({ code: "platform-missing", message });
}

/** Adds the children of `parent`, each after its own dependencies. */
async function addNeeds(draft: Draft, parent: PlannedManifest): Promise<Result<null, CopyFailure>> {
  for (const child of requiredManifests(parent.manifest)) {
    // An index may list any content. Entries that are not manifests are copied as blobs.
    if (!isManifestMediaType(child.mediaType) || draft.seen.has(child.digest)) continue;
    const read = await readChild(draft, child);
    if (!read.ok && read.error.code === "source-incomplete" && draft.source.sparse) continue;
    if (!read.ok) return read;
    const added = await add(draft, read.value);
    if (!added.ok) return added;
  }
  return ok(null);
}

async function readChild(
  draft: Draft,
  child: Descriptor,
): Promise<Result<PlannedManifest, CopyFailure>> {
  const read = await readManifest(draft, { type: "digest", digest: child.digest });
  if (!read.ok && read.error.code === "not-found") {
    return err({ code: "source-incomplete", message: read.error.message });
  }
  if (!read.ok || read.value.content.bytes.length === child.size) return read;
  const message = `size mismatch for manifest ${child.digest}: its index declares ${child.size} bytes`;
  return err({ code: "manifest-invalid", message });
}

async function add(draft: Draft, planned: PlannedManifest): Promise<Result<null, CopyFailure>> {
  if (draft.seen.has(planned.digest)) return ok(null);
  draft.seen.add(planned.digest);
  if (draft.seen.size > manifestsMax) {
    throw new IoError("too-large", `the source references more than ${manifestsMax} manifests`);
  }
  const needed = await addNeeds(draft, planned);
  if (!needed.ok) return needed;
  if (draft.source.referrers) {
    const referring = await addReferrers(draft, planned);
    if (!referring.ok) return referring;
  }
  draft.manifests.push(planned);
  return ok(null);
}

/** Referrers are added recursively, because a signature may itself be signed. */
async function addReferrers(
  draft: Draft,
  subject: PlannedManifest,
): Promise<Result<null, CopyFailure>> {
  const { repository, signal } = draft.source;
  const [listed, tags] = await Promise.all([
    repository.listReferrers(subject.digest, given(signal)),
    findCosignTags(draft.source, subject.digest),
  ]);
  if (!listed.ok) return listed;
  if (!tags.ok) return tags;
  const found: Descriptor[] = [];
  for (const item of listed.value.descriptors) {
    if (!draft.seen.has(item.digest)) {
      const read = await readChild(draft, item);
      // A fallback tag keeps listing a referrer after its deletion.
      if (!read.ok && read.error.code === "source-incomplete") continue;
      if (!read.ok) return read;
      const added = await add(draft, read.value);
      if (!added.ok) return added;
    }
    found.push(item);
  }
  if (found.length > 0) draft.referrers.set(subject.digest, found);
  return await addTagged(draft, tags.value);
}

async function findCosignTags(
  { repository, tags, signal }: CopySource,
  subject: Digest,
): Promise<Result<Tag[], CopyFailure>> {
  const candidates = cosignSuffixes.map((suffix) => `${referrersTag(subject)}.${suffix}` as Tag);
  if (tags !== undefined) return ok(candidates.filter((tag) => tags.has(tag)));
  const heads = await Promise.all(
    candidates.map((tag) => repository.headManifest({ type: "tag", tag }, signal)),
  );
  for (const head of heads) {
    if (!head.ok && head.error.code !== "not-found") return head;
  }
  return ok(candidates.filter((_, index) => heads[index]?.ok));
}

async function addTagged(draft: Draft, tags: readonly Tag[]): Promise<Result<null, CopyFailure>> {
  for (const tag of tags) {
    const read = await readManifest(draft, { type: "tag", tag });
    if (!read.ok && read.error.code === "not-found") continue;
    if (!read.ok) return read;
    const added = await add(draft, read.value);
    if (!added.ok) return added;
    // The tagged entry follows the untagged one, and therefore all its dependencies.
    draft.manifests.push({ ...read.value, tag });
  }
  return ok(null);
}

export function isAccessory({ tag, manifest }: PlannedManifest): boolean {
  return tag !== null || manifest.subject !== null;
}

/** Returns the blobs that the manifests reference, without duplicates. */
export function blobsOf(manifests: readonly PlannedManifest[]): Descriptor[] {
  const blobs = new Map<Digest, Descriptor>();
  for (const { manifest } of manifests) {
    const others = requiredManifests(manifest).filter(
      (child) => !isManifestMediaType(child.mediaType),
    );
    for (const blob of [...requiredBlobs(manifest), ...others]) blobs.set(blob.digest, blob);
  }
  return [...blobs.values()];
}

async function readBounded(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > configBytesMax) throw new IoError("too-large", "the image config is too large");
    parts.push(chunk);
  }
  return Buffer.concat(parts);
}

function given(signal: AbortSignal | undefined): { signal?: AbortSignal } {
  return signal === undefined ? {} : { signal };
}
