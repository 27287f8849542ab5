// Plans a copy: reads the source's manifests level by level from the root, including their referrers,
// and lists the manifests and blobs to transfer.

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
import { forEachRequest, type RequestLimits } from "./copy-requests.ts";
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
  readonly copied: ReadonlySet<Digest>;
  /** The manifests that have been read. None of them is in `copied`, except perhaps the root. */
  readonly manifests: Map<Digest, PlannedManifest>;
  /** What the source lists as the referrers of each subject. Some of them may not exist. */
  readonly listed: Map<Digest, readonly Descriptor[]>;
  /** cosign's tags that the source has, with their manifests once those are read. */
  readonly tagged: Map<Tag, PlannedManifest | null>;
  bytes: number;
}

/** A manifest to read. */
type Link =
  { readonly descriptor: Descriptor; readonly isRequired: boolean } | { readonly tag: Tag };

export async function planCopy(
  source: CopySource,
  limits: RequestLimits,
): Promise<Result<CopyPlan, CopyFailure>> {
  const draft: Draft = {
    source,
    copied: new Set(source.copiedChildren),
    manifests: new Map(),
    listed: new Map(),
    tagged: new Map(),
    bytes: 0,
  };
  const named = await readManifest(draft, source.reference);
  if (!named.ok) return named;
  const chosen = await chooseRoot(draft, named.value);
  if (!chosen.ok) return chosen;
  const root = chosen.value;
  draft.manifests.set(root.digest, root);
  for (let level = [root]; level.length > 0;) {
    const next = await readNextLevel(draft, level, limits);
    if (!next.ok) return next;
    level = next.value;
  }
  const referrers = new Map<Digest, readonly Descriptor[]>();
  for (const [subject, listed] of draft.listed) {
    const found = listed.filter(({ digest }) => isKnown(draft, digest));
    if (found.length > 0) referrers.set(subject, found);
  }
  const { subject } = root.manifest;
  if (source.referrers && subject !== null) referrers.set(subject.digest, [referrerOf(root)]);
  return ok({ manifests: inOrder(draft, root), root, requested: named.value.digest, referrers });
}

/** Puts each manifest after its children and accessories. The order of the responses has no effect. */
function inOrder(draft: Draft, root: PlannedManifest): PlannedManifest[] {
  const ordered: PlannedManifest[] = [];
  const visited = new Set<Digest>();
  /** A digest is still to be visited, and a manifest is ready to be added. */
  const stack: (Digest | PlannedManifest)[] = [root.digest];
  for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
    if (typeof top !== "string") {
      ordered.push(top);
      continue;
    }
    const planned = draft.manifests.get(top);
    if (planned === undefined || visited.has(top)) continue;
    visited.add(top);
    const needs = linksOf(draft, planned).flatMap((link) => {
      if ("descriptor" in link) return [link.descriptor.digest];
      const tagged = draft.tagged.get(link.tag);
      // The tagged entry follows the untagged one, and therefore all its dependencies.
      return tagged ? [tagged.digest, tagged] : [];
    });
    stack.push(planned, ...needs.reverse());
  }
  return ordered;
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
  countBytes(draft, content.value.bytes.length);
  const { digest, bytes, mediaType } = content.value;
  const manifest = parseManifest(bytes, mediaType);
  if (manifest.ok) {
    return ok({ digest, content: content.value, manifest: manifest.value, tag: null });
  }
  const message = `${formatReference(reference)} at the source: ${manifest.error.message}`;
  return err({ code: "manifest-invalid", message });
}

function countBytes(draft: Draft, bytes: number): void {
  draft.bytes += bytes;
  if (draft.bytes > manifestBytesSumMax) {
    throw new IoError("too-large", `the manifests are larger than ${manifestBytesSumMax} bytes`);
  }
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

/** Reads the manifests to which those of `level` lead, and returns the new ones. */
async function readNextLevel(
  draft: Draft,
  level: readonly PlannedManifest[],
  limits: RequestLimits,
): Promise<Result<PlannedManifest[], CopyFailure>> {
  // Every level is searched, because a signature may itself be signed.
  const lookups = draft.source.referrers
    ? level.flatMap(({ digest }) => lookupsOf(draft, digest))
    : [];
  const found = await forEachRequest(limits, lookups, (lookUp) => lookUp());
  if (!found.ok) return found;
  const links = new Map<string, Link>();
  for (const link of level.flatMap((planned) => linksOf(draft, planned))) {
    if ("tag" in link) links.set(link.tag, link);
    else if (!isKnown(draft, link.descriptor.digest))
      links.set(`${link.descriptor.digest} ${link.isRequired}`, link);
  }
  const next: PlannedManifest[] = [];
  const read = await forEachRequest(limits, [...links.values()], async (link) => {
    const planned = await readLink(draft, link);
    if (!planned.ok || planned.value === null || isKnown(draft, planned.value.digest))
      return planned;
    draft.manifests.set(planned.value.digest, planned.value);
    next.push(planned.value);
    if (draft.manifests.size + draft.copied.size <= manifestsMax) return planned;
    throw new IoError("too-large", `the source references more than ${manifestsMax} manifests`);
  });
  return read.ok ? ok(next) : read;
}

function isKnown({ copied, manifests }: Draft, digest: Digest): boolean {
  return manifests.has(digest) || copied.has(digest);
}

/** Returns the manifest's children, and the accessories that have been found. */
function linksOf({ listed, source, tagged }: Draft, { digest, manifest }: PlannedManifest): Link[] {
  // An index may list any content. Entries that are not manifests are copied as blobs.
  const children = requiredManifests(manifest).filter(({ mediaType }) =>
    isManifestMediaType(mediaType),
  );
  return [
    ...children.map((descriptor) => ({ descriptor, isRequired: source.sparse !== true })),
    // A fallback tag keeps listing a referrer after its deletion.
    ...(listed.get(digest) ?? []).map((descriptor) => ({ descriptor, isRequired: false })),
    ...cosignTagsOf(digest).flatMap((tag) => (tagged.has(tag) ? { tag } : [])),
  ];
}

/** Returns null if the source lacks a manifest that the copy can do without. */
async function readLink(
  draft: Draft,
  link: Link,
): Promise<Result<PlannedManifest | null, CopyFailure>> {
  if ("descriptor" in link) {
    const read = await readChild(draft, link.descriptor);
    return !read.ok && read.error.code === "source-incomplete" && !link.isRequired
      ? ok(null)
      : read;
  }
  const { tag } = link;
  const read = await readManifest(draft, { type: "tag", tag });
  if (!read.ok) return read.error.code === "not-found" ? ok(null) : read;
  draft.tagged.set(tag, { ...read.value, tag });
  return read;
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

type Lookup = () => Promise<Result<unknown, CopyFailure>>;

/** Returns the requests that find the subject's accessories, and add them to the draft. */
function lookupsOf(draft: Draft, subject: Digest): Lookup[] {
  const { repository, signal, tags } = draft.source;
  const listReferrers: Lookup = async () => {
    const listed = await repository.listReferrers(subject, given(signal));
    if (!listed.ok) return listed;
    countBytes(draft, JSON.stringify(listed.value.descriptors).length);
    draft.listed.set(subject, listed.value.descriptors);
    return listed;
  };
  const findTag = async (tag: Tag): ReturnType<Lookup> => {
    const head = await repository.headManifest({ type: "tag", tag }, signal);
    if (head.ok) draft.tagged.set(tag, null);
    return !head.ok && head.error.code === "not-found" ? ok(null) : head;
  };
  const candidates = cosignTagsOf(subject);
  if (tags === undefined) return [listReferrers, ...candidates.map((tag) => () => findTag(tag))];
  for (const tag of candidates) if (tags.has(tag)) draft.tagged.set(tag, null);
  return [listReferrers];
}

function cosignTagsOf(subject: Digest): Tag[] {
  return cosignSuffixes.map((suffix) => `${referrersTag(subject)}.${suffix}` as Tag);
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
