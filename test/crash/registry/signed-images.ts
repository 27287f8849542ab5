// Multi-platform images with a signature, and a client that pushes and verifies them.

import { equal, ok } from "node:assert/strict";
import { mediaTypes } from "@sampan/oci/model";
import {
  buildArtifact,
  type Content,
  content,
  contentsOf,
  type RandomSource,
  randomIndex,
} from "@sampan/oci/testing";
import { digestOf } from "../content.ts";
import type { Registry } from "./single-registry.ts";

export interface SignedImage {
  readonly repository: string;
  readonly tag: string;
  readonly digest: string;
  /** All blobs and manifests in push order. The last is the signature. */
  readonly parts: readonly Content[];
}

type Sender = Pick<Registry, "send">;

const signatureType = "application/vnd.cncf.notary.signature";
const manifestTypes: readonly string[] = [mediaTypes.ociManifest, mediaTypes.ociIndex];

export function signedImage(random: RandomSource, repository: string, tag: string): SignedImage {
  const index = randomIndex(random, 2, { layers: 1, layerBytes: 100 });
  const signature = buildArtifact(
    signatureType,
    content(signatureType, random.bytes(64)),
    index.manifest,
  );
  return {
    repository,
    tag,
    digest: index.manifest.digest,
    parts: [index, signature].flatMap(contentsOf),
  };
}

export async function pushSigned(registry: Sender, image: SignedImage): Promise<void> {
  for (const { mediaType, digest, bytes } of image.parts) {
    const [method, path] = manifestTypes.includes(mediaType)
      ? (["PUT", `manifests/${digest === image.digest ? image.tag : digest}`] as const)
      : (["POST", `blobs/uploads/?digest=${digest}`] as const);
    const sent = { headers: { "content-type": mediaType }, body: Buffer.from(bytes) };
    await registry.send({ method, path: `/v2/${image.repository}/${path}`, ...sent });
  }
}

/** Throws unless the tag leads to the whole image and its signature. */
export async function pullSigned(registry: Sender, image: SignedImage): Promise<void> {
  const { repository, tag, digest, parts } = image;
  equal(await pull(registry, repository, tag), digest);
  const signature = parts.at(-1)?.digest ?? "";
  const path = `/v2/${repository}/referrers/${digest}`;
  const { body } = await registry.send({ method: "GET", path });
  ok(body.includes(signature), `${repository}:${tag} has lost its signature`);
  await pull(registry, repository, signature);
}

/** Downloads a manifest and verifies everything that it refers to. Returns its digest. */
export async function pull(
  registry: Sender,
  repository: string,
  reference: string,
): Promise<string> {
  const get = async (path: string) =>
    (await registry.send({ method: "GET", path: `/v2/${repository}/${path}` })).body;
  const bytes = await get(`manifests/${reference}`);
  const { manifests = [], config = [], layers = [] } = JSON.parse(bytes.toString());
  for (const { digest } of manifests) equal(await pull(registry, repository, digest), digest);
  for (const { digest } of layers.concat(config))
    equal(digestOf(await get(`blobs/${digest}`)), digest);
  return digestOf(bytes);
}
