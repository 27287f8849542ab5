// Decides what a copy sends in place of a manifest: itself, an index reduced to the policy's platforms,
// or nothing. If the destination has the index that a reduced one comes from, the tag points at that. So
// between two sites a reduced index never replaces the full one, whichever site's policy reduces it.
// A signature covers only the full index, so a destination that requires the source's signatures gets that.

import { buffer } from "node:stream/consumers";
import { err, ok } from "@sampan/env";
import {
  computeDigest,
  type Digest,
  formatReference,
  type ImageIndex,
  type ImageManifest,
  parseManifest,
} from "@sampan/oci/model";
import { platformOfConfig, type RemoteManifest, type RemoteRepository } from "@sampan/oci/remote";
import { modelFormatOf } from "../../../base/index.ts";
import { isImageType, subjectOfTag } from "../policies/filters.core.ts";
import {
  chosenChildren,
  isChosen,
  isSpecific,
  originsOf,
  reduceIndex,
} from "../policies/platforms.core.ts";
import { isDigest, referenceOf } from "./item.core.ts";
import { lookUp, readManifest } from "./lookups.ts";
import type { Attempted } from "./sides.ts";

export interface Choosing {
  readonly source: RemoteRepository;
  readonly target: RemoteRepository;
  /** Empty for all. */
  readonly platforms: readonly string[];
  /** If true, an index that has one of the platforms is not reduced. */
  readonly needsWhole: boolean;
  readonly signal: AbortSignal;
}

export interface Choice {
  /** `full` sends the destination's own index, some of whose children the source may lack. */
  readonly type: "unchanged" | "reduced" | "full" | "skipped";
  /** The digest at the source. */
  readonly digest: Digest;
  /** What to send, with the version and push time of the source's reference. */
  readonly content: RemoteManifest;
  /** True if the source itself has only a reduced index. */
  readonly isReplica: boolean;
  /** The reduced index that the destination may have from before it required signatures. */
  readonly replaces?: Digest;
  /** For the task's log and the dry run; empty if the platforms make no difference. */
  readonly note: string;
}

/** An image with a larger config, or an accessory that is nested deeper, is copied. */
const configBytesMax = 4 * 1024 * 1024;
const depthMax = 4;

export async function choose(at: Choosing, reference: string, depth = 0): Attempted<Choice> {
  const read = await at.source.getManifest(referenceOf(reference), at.signal);
  if (!read.ok) return err({ ...read.error, side: "source" });
  const content = read.value;
  const same: Choice = {
    type: "unchanged",
    digest: content.digest,
    content,
    isReplica: false,
    note: "",
  };
  const parsed = parseManifest(content.bytes, content.mediaType);
  // The copy reports an invalid manifest.
  if (!parsed.ok) return ok(same);
  const manifest = parsed.value;
  const subject = manifest.subject?.digest ?? subjectOfTag(reference);
  if (subject === null && manifest.type === "index") return await chooseOfIndex(at, same, manifest);
  if (at.platforms.length === 0 || depth === depthMax) return ok(same);
  if (subject === null) {
    return await chooseImage(at, same, {
      image: manifest as ImageManifest,
      isTagged: !isDigest(reference),
    });
  }
  if ((await at.target.headManifest(referenceOf(subject), at.signal)).ok) return ok(same);
  const owner = await choose(at, subject, depth + 1);
  if (!owner.ok) return owner.error.code === "not-found" ? ok(same) : owner;
  if (owner.value.type === "unchanged") return ok(same);
  return ok({
    ...same,
    type: "skipped",
    note: `it belongs to ${subject}, which has other platforms`,
  });
}

async function chooseImage(
  { source, platforms, signal }: Choosing,
  same: Choice,
  { image, isTagged }: { readonly image: ImageManifest; readonly isTagged: boolean },
): Attempted<Choice> {
  const { config } = image;
  // The platform in an Ollama model's config is that of the machine that made it.
  if (modelFormatOf(image) !== null) return ok(same);
  if (!isImageType(config.mediaType) || config.size > configBytesMax) return ok(same);
  const blob = await source.getBlob(config.digest, { size: config.size, signal });
  if (!blob.ok) return blob;
  const own = platformOfConfig(await buffer(blob.value.stream));
  // BuildKit pushes an attestation before the index that shows which image it is for.
  if (own?.os === "unknown" && !isTagged) {
    return ok({ ...same, type: "skipped", note: "an attestation is copied only with its index" });
  }
  if (!isSpecific(own) || isChosen(own, platforms)) return ok(same);
  return ok({ ...same, type: "skipped", note: otherPlatforms });
}

const otherPlatforms = "it is for none of the policy's platforms";

async function chooseOfIndex(at: Choosing, given: Choice, index: ImageIndex): Attempted<Choice> {
  const origins = originsOf(index);
  const children = at.platforms.length === 0 ? index.children : chosenChildren(index, at.platforms);
  const isReduced = children.length < index.children.length;
  const bytes = isReduced ? reduceIndex(given.content, index, children) : null;
  const same = {
    ...given,
    isReplica: origins.length > 0,
    ...(bytes !== null && at.needsWhole && { replaces: computeDigest(bytes) }),
  };
  const images = children.filter(({ platform }) => isSpecific(platform));
  if (isReduced && images.length === 0)
    return ok({ ...same, type: "skipped", note: otherPlatforms });
  for (const digest of isReduced ? [...origins, same.digest] : origins) {
    const full = await readFull(at, digest, { own: same.content, index });
    if (!full.ok) return full;
    if (full.value === null) continue;
    const { bytes, mediaType } = full.value;
    const content = { ...same.content, digest, bytes, mediaType };
    return ok({ ...same, type: "full", content, note: "the destination keeps its full index" });
  }
  if (bytes === null) return ok(same);
  if (at.needsWhole)
    return ok({
      ...same,
      note: "with all platforms, because the destination requires its signature",
    });
  const digest = computeDigest(bytes);
  const names = at.platforms.filter((name) =>
    images.some(({ platform }) => platform && isChosen(platform, [name])),
  );
  const change = `${same.digest} becomes ${digest}`;
  const note = `reduced to ${names.join(", ")}: ${change}, without the index's signatures`;
  return ok({ ...same, type: "reduced", content: { ...same.content, bytes, digest }, note });
}

/** Returns the destination's index with this digest, if it lists every child of the source's. */
async function readFull(
  { target, signal }: Choosing,
  digest: Digest,
  { own, index }: { readonly own: RemoteManifest; readonly index: ImageIndex },
): Attempted<RemoteManifest | null> {
  const head = await target.headManifest(referenceOf(digest), signal);
  // Some registries reject a HEAD on a repository that does not exist yet.
  if (!head.ok) return [400, 401, 403, 404].includes(head.error.status) ? ok(null) : head;
  if (digest === own.digest) return ok(own);
  const content = await target.getManifest(referenceOf(digest), signal);
  if (!content.ok) return content;
  const full = parseManifest(content.value.bytes, content.value.mediaType);
  if (!full.ok || full.value.type !== "index") return ok(null);
  const listed = new Set(full.value.children.map((child) => child.digest));
  return ok(index.children.every((child) => listed.has(child.digest)) ? content.value : null);
}

/** Returns a source that has the chosen content under the reference. */
export function withChoice(
  source: RemoteRepository,
  reference: string,
  { content }: Choice,
): RemoteRepository {
  return {
    ...source,
    getManifest: async (asked, signal) =>
      formatReference(asked) === reference ? ok(content) : await source.getManifest(asked, signal),
  };
}

/** Returns true if the destination's tag has the source's index, reduced to other platforms. */
export async function hasOtherReduction(
  { target, signal }: Choosing,
  tag: string,
  { digest }: Choice,
): Promise<boolean> {
  const found = await lookUp(target, tag, signal);
  const manifest =
    found.ok && found.value ? await readManifest(target, found.value.digest, signal) : null;
  return (
    manifest?.ok === true && manifest.value !== null && originsOf(manifest.value).includes(digest)
  );
}
