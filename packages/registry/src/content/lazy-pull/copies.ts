// Builds the copy of an image or an index. Its blobs are stored, but no manifest is attached yet.

import { err, ok, type Result } from "@sampan/env";
import type { Content, LayerConversion, Replacement } from "@sampan/oci/layers";
import {
  configBytesMax,
  hasLazyAnnotations,
  layerKey,
  planImage,
  rewriteImage,
  rewriteIndex,
} from "@sampan/oci/layers";
import type { Digest, ImageIndex, ImageManifest, Manifest } from "@sampan/oci/model";
import {
  computeDigest,
  digestAlgorithm,
  isManifestMediaType,
  parseManifest,
} from "@sampan/oci/model";
import { FinalJobError, readBlobBody, withSnapshot } from "../../base/index.ts";
import { findBlob } from "../blobs/blob-links.ts";
import { reportSuspect } from "../damage/verification.ts";
import { findCopy, findOrigin } from "../manifests/lazy-copies.ts";
import { findManifest, manifestInlineBytesMax, statManifest } from "../manifests/manifests.ts";
import type { ProvideLayer } from "./layers.ts";
import { originalAnnotation } from "./lazy-pull.core.ts";
import { checkRun, type Run, storeBlob } from "./run.ts";

export interface NewCopy {
  readonly original: Digest;
  readonly digest: Digest;
  readonly bytes: Uint8Array;
  readonly manifest: Manifest;
  /** The original is an index, and the repository lacks some of its children. */
  readonly isSparse: boolean;
}

export interface Build {
  readonly run: Run;
  readonly provideLayer: ProvideLayer;
  /** Children come before their index. */
  readonly copies: NewCopy[];
  /** The layers that stay as they are, each with the reason. */
  readonly warnings: string[];
  readonly visited: Map<Digest, Built>;
}

/** The copy, or why the manifest cannot have one. */
type Built = Result<Replacement, string>;

/** The limit for an index with all its children, also in nested indexes. */
const manifestsMax = 256;
const missing = "the repository does not have it";

export async function buildCopy(build: Build, digest: Digest): Promise<Built> {
  const { visited } = build;
  const known = visited.get(digest);
  if (known !== undefined) return known;
  if (visited.size === manifestsMax) {
    throw new FinalJobError(`cannot convert an index of more than ${manifestsMax} manifests`);
  }
  visited.set(digest, err(missing));
  const built = await buildNew(build, digest);
  visited.set(digest, built);
  return built;
}

async function buildNew(build: Build, digest: Digest): Promise<Built> {
  const { store, blobs, repository } = build.run;
  const { found, origin, copy } = await withSnapshot(store, async (reader) => {
    const [found, origin, copy] = await Promise.all([
      findManifest(reader, repository, { type: "digest", digest }),
      findOrigin(reader, { repository, digest }),
      findCopy(reader, { repository, digest }),
    ]);
    const stat = copy && (await statManifest(reader, repository, { type: "digest", digest: copy }));
    return { found, origin, copy: stat };
  });
  if (found === null) return err(missing);
  if (copy !== null)
    return ok({ mediaType: copy.mediaType, digest: copy.digest, size: copy.bytes });
  if (origin !== null) return err("it is itself a copy");
  const { content } = found;
  const bytes =
    content.type === "inline"
      ? content.bytes
      : await readBlobBody(blobs.body(content.location, { start: 0, end: found.bytes }));
  const parsed = parseManifest(bytes, found.mediaType);
  if (!parsed.ok || computeDigest(bytes, digestAlgorithm(digest)) !== digest) {
    await reportSuspect(build.run.env, build.run, digest);
    throw new FinalJobError(`the stored manifest ${digest} is damaged`);
  }
  const manifest = parsed.value;
  const original = { mediaType: found.mediaType, digest, bytes };
  const built =
    manifest.subject !== null
      ? err("it is an accessory")
      : manifest.type === "index"
        ? await buildIndex(build, original, manifest)
        : await buildImage(build, original, manifest);
  // The copy of an index would list it as it is. The children of an accessory are not looked at.
  const isUnchecked =
    manifest.type === "index" ? manifest.subject !== null : hasLazyAnnotations(bytes);
  if (built.ok || !isUnchecked) return built;
  throw new FinalJobError(`cannot check the tables of contents of ${digest}: ${built.error}`);
}

async function buildIndex(build: Build, original: Content, index: ImageIndex): Promise<Built> {
  const replaced = new Map<Digest, Replacement>();
  const reasons: string[] = [];
  for (const { digest } of index.children.filter((child) => isManifestMediaType(child.mediaType))) {
    const child = await buildCopy(build, digest);
    if (child.ok) replaced.set(digest, child.value);
    else reasons.push(child.error);
  }
  const rewritten = rewriteIndex(original.bytes, replaced);
  if (rewritten !== null) return ok(addCopy(build, original, rewritten, reasons.includes(missing)));
  const [first] = reasons;
  return err(`it lists no image to convert${first ? ` (of the first: ${first})` : ""}`);
}

async function buildImage(
  build: Build,
  original: Content,
  manifest: ImageManifest,
): Promise<Built> {
  const { run } = build;
  if (manifest.config.size > configBytesMax) return err("its config is too large");
  const config = await readConfig(run, manifest.config.digest);
  const layers = planImage(manifest, config);
  if (!layers.ok) return layers;
  const conversions = new Map<string, LayerConversion>();
  for (const layer of layers.value) {
    run.log.info(`converting the layer ${layer.digest}`);
    conversions.set(layerKey(layer), await build.provideLayer(run, layer));
  }
  const { content, kept } = rewriteImage(
    { bytes: original.bytes, manifest, config },
    (layer) => conversions.get(layerKey(layer)) as LayerConversion,
  );
  for (const { digest, reason } of kept) {
    build.warnings.push(`the layer ${digest} is not converted: ${reason}`);
  }
  // An image that needs no change still gets a copy, so that its name works like that of any other.
  if (content === null) return ok(addCopy(build, original, original, false));
  await storeBlob(run, run.env.random.uuid(), async (upload) => {
    await upload.append(content.config.bytes);
    return { digest: content.config.digest, result: null };
  });
  return ok(addCopy(build, original, content.manifest, false));
}

async function readConfig(run: Run, digest: Digest): Promise<Uint8Array> {
  const blob = await withSnapshot(run.store, (reader) => findBlob(reader, run.repository, digest));
  const bytes =
    blob &&
    (await readBlobBody(run.blobs.body(blob.location, { start: 0, end: blob.bytes })).catch(
      async (error: unknown) => {
        await reportSuspect(run.env, run, digest);
        throw error;
      },
    ));
  if (bytes !== null && computeDigest(bytes, digestAlgorithm(digest)) === digest) return bytes;
  await checkRun(run);
  await reportSuspect(run.env, run, digest);
  throw new FinalJobError(`the stored config ${digest} is missing or damaged`);
}

/** Adds the annotation in which a copy names its original. */
export function withOriginal(manifest: Uint8Array, original: Digest): Uint8Array {
  const json = JSON.parse(new TextDecoder().decode(manifest));
  const annotations = { ...json.annotations, [originalAnnotation]: original };
  return Buffer.from(JSON.stringify({ ...json, annotations }));
}

function addCopy(
  build: Build,
  original: Content,
  content: Content,
  isSparse: boolean,
): Replacement {
  const { mediaType } = content;
  const bytes = withOriginal(content.bytes, original.digest);
  const manifest = parseManifest(bytes, mediaType);
  if (!manifest.ok) throw new FinalJobError(`the copy is invalid: ${manifest.error.message}`);
  if (bytes.length > manifestInlineBytesMax) {
    throw new FinalJobError(`the manifest of the copy exceeds ${manifestInlineBytesMax} bytes`);
  }
  const digest = computeDigest(bytes);
  build.copies.push({
    original: original.digest,
    digest,
    bytes,
    manifest: manifest.value,
    isSparse,
  });
  return { mediaType, digest, size: bytes.length };
}
