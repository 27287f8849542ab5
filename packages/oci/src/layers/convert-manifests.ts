// Decides which layers of an image to convert, and rewrites its config, manifest and index. The
// results are in OCI format, because Docker's has no annotations on layers.

import { err, ok, type Result } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import { ambiguousField, foldedEntry, isJsonObject, type JsonObject } from "../model/descriptor.ts";
import {
  computeDigest,
  type Descriptor,
  type Digest,
  type ImageManifest,
  isForeignLayer,
  isManifestMediaType,
  type Manifest,
  mediaTypes,
  parseDigest,
} from "../model/index.ts";
import { exceededBound } from "../model/json-bounds.ts";
import {
  type ConvertedLayer,
  type ImageLayer,
  type LayerConversion,
  layerKey,
  uncompressedSizeAnnotation,
} from "./conversion.ts";
import { everyDirectory, findOverlap } from "./directories.ts";
import { landmarks } from "./toc-entry.ts";

export interface Content {
  readonly mediaType: string;
  readonly digest: Digest;
  readonly bytes: Uint8Array;
}

export interface KeptLayer {
  readonly digest: Digest;
  readonly reason: string;
}

export interface RewrittenImage {
  /** Null if no layer has changed, and there is no table of contents to drop. */
  readonly content: { readonly manifest: Content; readonly config: Content } | null;
  /** The planned layers that stay as they are, because eStargz cannot represent them. */
  readonly kept: readonly KeptLayer[];
}

export type Replacement = Pick<Descriptor, "mediaType" | "digest" | "size">;

export const configBytesMax = 8 * 1024 * 1024;
const configBounds = { depthMax: 64, containersMax: 50_000, membersMax: 150_000 };

const configTypes: readonly string[] = [mediaTypes.ociConfig, mediaTypes.dockerConfig];
const tarTypes: readonly string[] = [
  mediaTypes.ociLayer,
  mediaTypes.ociLayerGzip,
  mediaTypes.ociLayerZstd,
];
/** Prefixes of annotations that tell a lazy client what to show in place of a layer's archive. */
const lazyAnnotations = [
  "io.containers.zstd-chunked.",
  "io.github.containers.zstd-chunked.",
  "io.github.containers.compression.zstd",
  "com.amazon.soci.",
  "containerd.io/snapshot",
];
const outdatedAnnotations = [
  ...lazyAnnotations,
  "containerd.io/uncompressed",
  uncompressedSizeAnnotation,
];
const configFields = new Map(["os", "rootfs", "diff_ids"].map(foldedEntry));
const annotationsField = new Map([foldedEntry("annotations")]);
const diffIdsField = /"diff_ids"\s*:\s*\[[\w\s",:]*\]/;

/** Returns true for an image with a layer to convert, and for an index that may lead to one. */
export function isConvertible(manifest: Manifest): boolean {
  if (manifest.type === "index") {
    return manifest.children.some((child) => isManifestMediaType(child.mediaType));
  }
  return isContainerImage(manifest) && manifest.layers.some(isConvertibleLayer);
}

/** Returns the distinct layers to convert, which may be none, or why the image cannot be converted. */
export function planImage(
  manifest: ImageManifest,
  config: Uint8Array,
): Result<ImageLayer[], string> {
  if (!isContainerImage(manifest)) return err("it is not a container image");
  const layers = readLayers(manifest, config);
  if (!layers.ok) return layers;
  const wanted = layers.value.filter(isConvertibleLayer).map(({ digest, size, diffId }) => {
    return { digest, size, diffId };
  });
  return ok([...new Map(wanted.map((layer) => [layerKey(layer), layer])).values()]);
}

/** Returns true if a lazy client may show other files for the valid image than its archives have. */
export function hasLazyAnnotations(manifest: Uint8Array): boolean {
  const json = parse(manifest);
  return [json, ...((json["layers"] ?? []) as JsonObject[])]
    .flatMap((object) => Object.entries(object))
    .filter(([name]) => name === "annotations" || isOtherAnnotationsField(name))
    .flatMap(([, annotations]) => Object.keys(annotations ?? {}))
    .some((name) => lazyAnnotations.some((start) => name.startsWith(start)));
}

/**
 * `conversionOf` is called for the layers that `planImage` has returned. The result names only tables of
 * contents that those conversions have made, because scans read the archives, and never a pushed table.
 */
export function rewriteImage(
  image: {
    readonly bytes: Uint8Array;
    readonly manifest: ImageManifest;
    readonly config: Uint8Array;
  },
  conversionOf: (layer: ImageLayer) => LayerConversion,
): RewrittenImage {
  const layers = readLayers(image.manifest, image.config);
  if (!layers.ok) return { content: null, kept: [] };
  const kept: KeptLayer[] = [];
  const special = new Set<string>();
  const converted = layers.value.map((layer): ConvertedLayer | null => {
    const conversion = isConvertibleLayer(layer) ? conversionOf(layer) : null;
    if (conversion?.type !== "converted") {
      if (conversion !== null) kept.push({ digest: layer.digest, reason: conversion.reason });
      special.add(everyDirectory);
      return null;
    }
    const inherited = findOverlap(conversion.directories.implied, special);
    for (const path of conversion.directories.special) special.add(path);
    if (inherited === null) return conversion;
    const name = JSON.stringify(`/${inherited}`);
    const reason = landmarks.includes(inherited)
      ? `its ${name} may replace a file of a lower layer that is not converted`
      : `it has no entry for ${name}, which may take its owner and mode from a lower layer`;
    kept.push({ digest: layer.digest, reason });
    return null;
  });
  if (converted.every((layer) => layer === null) && !hasLazyAnnotations(image.bytes)) {
    return { content: null, kept };
  }

  const diffIds = layers.value.map((layer, index) => (converted[index] ?? layer).diffId);
  const config = contentOf(mediaTypes.ociConfig, withDiffIds(image.config, diffIds));
  const json = parse(image.bytes);
  const manifest = ociManifest(json, mediaTypes.ociManifest, {
    config: replace(json["config"] as JsonObject, { ...config, size: config.bytes.length }),
    layers: (json["layers"] as JsonObject[]).map((old, index) => {
      const layer = converted[index] ?? null;
      if (layer === null) {
        return { ...withoutOutdated(old), mediaType: ociLayerType(String(old["mediaType"])) };
      }
      const annotations = { ...currentAnnotations(old), ...layer.annotations };
      return { ...replace(old, { ...layer, mediaType: mediaTypes.ociLayerGzip }), annotations };
    }),
  });
  return { content: { manifest, config }, kept };
}

/**
 * Replaces children of a valid index, and returns null if there is none to replace. It leaves out
 * children that name a replaced one in an annotation, as BuildKit's attestations do, because they
 * are statements about the old digest.
 */
export function rewriteIndex(
  bytes: Uint8Array,
  replaced: ReadonlyMap<Digest, Replacement>,
): Content | null {
  const json = parse(bytes);
  const children = (json["manifests"] ?? []) as JsonObject[];
  const replacementOf = (digest: unknown) => replaced.get(digest as Digest);
  if (!children.some((child) => replacementOf(child["digest"]))) return null;
  const manifests = children.flatMap((child) => {
    const replacement = replacementOf(child["digest"]);
    if (replacement !== undefined) return [replace(child, replacement)];
    return Object.values(child["annotations"] ?? {}).some(replacementOf) ? [] : [child];
  });
  return ociManifest(json, mediaTypes.ociIndex, { manifests });
}

/** Signatures, attestations and Nydus images may have an image's config, but have other layers. */
function isContainerImage({ artifactType, config, layers }: ImageManifest): boolean {
  if (artifactType !== null && !configTypes.includes(artifactType)) return false;
  const isLayer = ({ mediaType }: Descriptor): boolean => {
    const plain = mediaType.replace(/\+encrypted$/, "");
    return isForeignLayer(plain) || tarTypes.includes(ociLayerType(plain));
  };
  return configTypes.includes(config.mediaType) && layers.every(isLayer);
}

function isConvertibleLayer({ mediaType, urls }: Descriptor): boolean {
  return tarTypes.includes(ociLayerType(mediaType)) && urls.length === 0;
}

function ociLayerType(mediaType: string): string {
  const docker = /^application\/vnd\.docker\.image\.rootfs\.(foreign\.)?diff\.tar(?:\.(\w+))?(.*)$/;
  const match = docker.exec(mediaType);
  if (match === null) return mediaType;
  const [, foreign, compression, suffix] = match;
  const layer = `application/vnd.oci.image.layer.${foreign ? "nondistributable." : ""}v1.tar`;
  return `${layer}${compression ? `+${compression}` : ""}${suffix}`;
}

/** Pairs the manifest's layers with the config's diff IDs. */
function readLayers(
  { layers }: ImageManifest,
  config: Uint8Array,
): Result<(Descriptor & ImageLayer)[], string> {
  if (config.length > configBytesMax || exceededBound(config, configBounds) !== null) {
    return err("its config is too large");
  }
  const json = parse(config);
  const { rootfs } = json;
  for (const object of isJsonObject(rootfs) ? [json, rootfs] : []) {
    const ambiguous = ambiguousField(object, configFields);
    if (ambiguous !== null) return err(`its config has a field ${ambiguous}`);
  }
  const os = json["os"] || "linux";
  if (os !== "linux") return err("it is not an image for Linux");
  const diffIds = diffIdsOf(json);
  const paired = layers.flatMap((layer, index) => {
    const diffId = parseDigest(String(diffIds?.[index]));
    return diffId.ok ? [{ ...layer, diffId: diffId.value }] : [];
  });
  // The last test fails if the text has another field of that name before the one in `rootfs`.
  const isValid =
    paired.length === layers.length &&
    diffIds?.length === layers.length &&
    diffIdsOf(parse(withDiffIds(config, [])))?.length === 0;
  return isValid ? ok(paired) : err("its config does not have one diff ID for each layer");
}

function diffIdsOf({ rootfs }: JsonObject): string[] | null {
  const list = isJsonObject(rootfs) ? rootfs["diff_ids"] : null;
  return Array.isArray(list) && list.every((each) => typeof each === "string") ? list : null;
}

/** Edits the text, because parsing and printing would round large numbers. */
function withDiffIds(config: Uint8Array, diffIds: readonly Digest[]): Buffer {
  const text = Buffer.from(config).toString("latin1");
  return Buffer.from(text.replace(diffIdsField, `"diff_ids":${JSON.stringify(diffIds)}`), "latin1");
}

/** The result has no subject, or it would appear as a second referrer beside its original. */
function ociManifest(old: JsonObject, mediaType: string, fields: JsonObject): Content {
  const json = { ...withoutOutdated(old), mediaType, ...fields, subject: undefined };
  return contentOf(mediaType, Buffer.from(JSON.stringify(json)));
}

/** `data` and `urls` lead to the old content. */
function replace(old: JsonObject, { mediaType, digest, size }: Replacement): JsonObject {
  return { ...withoutOutdated(old), mediaType, digest, size, data: undefined, urls: undefined };
}

function withoutOutdated(old: JsonObject): JsonObject {
  const fields = Object.entries(old).filter(([name]) => !isOtherAnnotationsField(name));
  return { ...Object.fromEntries(fields), annotations: currentAnnotations(old) };
}

/** Go would merge `Annotations` into `annotations`. */
function isOtherAnnotationsField(name: string): boolean {
  return ambiguousField({ [name]: null }, annotationsField) !== null;
}

function currentAnnotations(old: JsonObject): JsonObject | undefined {
  const entries = Object.entries(old["annotations"] ?? {});
  const current = entries.filter(
    ([name]) => !outdatedAnnotations.some((start) => name.startsWith(start)),
  );
  return current.length === 0 ? undefined : Object.fromEntries(current);
}

function parse(bytes: Uint8Array): JsonObject {
  return tryParseJsonObject(Buffer.from(bytes).toString()) ?? {};
}

function contentOf(mediaType: string, bytes: Uint8Array): Content {
  return { mediaType, digest: computeDigest(bytes), bytes };
}
