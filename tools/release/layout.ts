// Writes OCI layouts, and reads those that the release has packed.

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { computeDigest } from "@sampan/oci/model";
import type { Release } from "./release.ts";
import { packTar } from "./tar.ts";

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

export const indexType = "application/vnd.oci.image.index.v1+json";
const blobBytesMax = 1 << 30;

export function imageName({ version }: Release): string {
  return `localhost/sampan:${version}`;
}

/** An object is written as JSON. */
export function addBlob(layout: string, mediaType: string, content: Buffer | object): Descriptor {
  const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
  const digest = computeDigest(bytes);
  mkdirSync(join(layout, "blobs", "sha256"), { recursive: true });
  writeFileSync(join(layout, blobPath(digest)), bytes);
  return { mediaType, digest, size: bytes.length };
}

/** The program gzip makes a layer about 2% smaller than the best level of buildah or of Node's zlib. */
export function addLayer(layout: string, tar: Buffer): Descriptor {
  const compressed = execFileSync("gzip", ["--best", "--no-name"], {
    input: tar,
    maxBuffer: blobBytesMax,
  });
  return addBlob(layout, "application/vnd.oci.image.layer.v1.tar+gzip", compressed);
}

/** Packs a layout in which `top` has the image's name. */
export function packLayout(
  release: Release,
  target: string,
  layout: string,
  top: Descriptor,
): void {
  const annotations = { "org.opencontainers.image.ref.name": imageName(release) };
  const index = { schemaVersion: 2, mediaType: indexType, manifests: [{ ...top, annotations }] };
  writeFileSync(join(layout, "index.json"), JSON.stringify(index));
  writeFileSync(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  packTar(release.root, target, layout, ["oci-layout", "index.json", "blobs"]);
}

/** Returns the manifest or index that a packed layout names. */
export function topOf(packed: string): Descriptor {
  const [{ mediaType, digest, size }] = JSON.parse(String(member(packed, "index.json"))).manifests;
  return { mediaType, digest, size };
}

export function readBlob(packed: string, { digest }: Descriptor): Buffer {
  return member(packed, blobPath(digest));
}

function blobPath(digest: string): string {
  return `blobs/${digest.replace(":", "/")}`;
}

function member(packed: string, name: string): Buffer {
  return execFileSync("tar", ["-xOf", packed, name], { maxBuffer: blobBytesMax });
}
