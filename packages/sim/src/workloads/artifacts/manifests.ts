// Builds the manifests of the artifacts workload. Blobs are tiny, because only references matter.

import type { Random } from "@sampan/env";
import { mediaTypes } from "@sampan/oci/model";
import { type Content, content, descriptorOf } from "@sampan/oci/testing";

export type Kind = "image" | "index" | "referrer" | "cosign accessory";

export interface Manifest {
  readonly kind: Kind;
  readonly content: Content;
  /** The config and the ordinary layers. */
  readonly blobs: readonly Content[];
  readonly foreign: ForeignLayer | null;
}

export interface ForeignLayer {
  readonly content: Content;
  /** True if a client that pushes the image also uploads this layer. */
  readonly isUploaded: boolean;
}

/** The tag suffixes that cosign uses, each with the media type of its layer. */
export const cosignForms = [
  { suffix: "sig", layerType: "application/vnd.dev.cosign.simplesigning.v1+json" },
  { suffix: "att", layerType: "application/vnd.dsse.envelope.v1+json" },
  { suffix: "sbom", layerType: "text/spdx+json" },
] as const;

const foreignTypes = [
  "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip",
  "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip",
];
const architectures = ["amd64", "arm64", "s390x"];
const baseLayers = 4;

export function pick<T>(random: Random, items: readonly T[]): T | undefined {
  return items.length === 0 ? undefined : items[random.int(items.length)];
}

/** `serial` makes the manifest unique. Base layers and some foreign layers are shared. */
export function buildImage(random: Random, serial: number): Manifest {
  const config = json(mediaTypes.ociConfig, { serial });
  const layer = json(mediaTypes.ociLayerGzip, { base: random.int(baseLayers) });
  const foreign = random.int(2) === 0 ? null : buildForeignLayer(random, serial);
  const foreignLayers = foreign === null ? [] : [foreign.content];
  const layers = [
    ...foreignLayers.map((each) => ({ ...descriptorOf(each), urls: ["http://127.0.0.1/layer"] })),
    descriptorOf(layer),
  ];
  const fields = { config: descriptorOf(config), layers };
  const manifest = manifestJson(mediaTypes.ociManifest, fields);
  return { kind: "image", content: manifest, blobs: [config, layer], foreign };
}

function buildForeignLayer(random: Random, serial: number): ForeignLayer {
  const isUploaded = random.int(3) > 0;
  const isShared = isUploaded && random.int(3) === 0;
  const mediaType = pick(random, foreignTypes) ?? "";
  return { content: json(mediaType, { foreign: isShared ? "shared" : serial }), isUploaded };
}

export function buildIndex(children: readonly Manifest[], serial: number): Manifest {
  const manifests = children.map((child, position) => ({
    ...descriptorOf(child.content),
    platform: { os: "linux", architecture: architectures[position % architectures.length] },
  }));
  const fields = { manifests, annotations: { serial: `${serial}` } };
  const manifest = manifestJson(mediaTypes.ociIndex, fields);
  return { kind: "index", content: manifest, blobs: [], foreign: null };
}

export function buildReferrer(
  subject: Manifest,
  serial: number,
  artifactType = "application/spdx+json",
): Manifest {
  const config = json(mediaTypes.ociEmpty, {});
  const layer = json(artifactType, { serial });
  const manifest = manifestJson(mediaTypes.ociManifest, {
    artifactType: layer.mediaType,
    config: descriptorOf(config),
    layers: [descriptorOf(layer)],
    subject: descriptorOf(subject.content),
  });
  return { kind: "referrer", content: manifest, blobs: [config, layer], foreign: null };
}

/** The manifest has no `subject` field: only its tag links it to the image. */
export function buildCosignAccessory(layerType: string, serial: number): Manifest {
  const config = json(mediaTypes.ociConfig, { serial });
  const layer = json(layerType, { payload: serial });
  const fields = { config: descriptorOf(config), layers: [descriptorOf(layer)] };
  const manifest = manifestJson(mediaTypes.ociManifest, fields);
  return { kind: "cosign accessory", content: manifest, blobs: [config, layer], foreign: null };
}

function manifestJson(mediaType: string, fields: object): Content {
  return json(mediaType, { schemaVersion: 2, mediaType, ...fields });
}

function json(mediaType: string, value: object): Content {
  return content(mediaType, Buffer.from(JSON.stringify(value)));
}
