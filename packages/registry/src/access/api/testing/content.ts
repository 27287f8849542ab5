// Pushes manifests whose config and layers are really stored, for tests that read their content.

import { computeDigest, type Digest, mediaTypes, parseManifest } from "@sampan/oci/model";
import type { TestModel } from "@sampan/oci/testing";
import { isStored, nowMs, repository, tag, value } from "../../../base/meta/testing/meta-world.ts";
import { commitBlob } from "../../../content/blobs/blob-links.ts";
import { putManifest } from "../../../content/manifests/manifest-push.ts";
import type { Api } from "./api-world.ts";

export interface Content {
  readonly mediaType: string;
  readonly bytes: Uint8Array | string;
}

/** The descriptor of a pushed manifest, for use in an index or as a subject. */
export interface Pushed {
  readonly mediaType: string;
  readonly digest: Digest;
  /** Bytes. */
  readonly size: number;
}

/** `library/app`, for all of these tests. */
export const app = repository("library/app");

export async function pushContent(
  { store, blobs }: Pick<Api, "store" | "blobs">,
  content: {
    readonly config: Content;
    readonly layers?: readonly Content[];
    readonly more?: object;
  },
  tags: readonly string[] = [],
): Promise<Pushed> {
  const config = await upload({ store, blobs }, content.config);
  const layers = [];
  for (const layer of content.layers ?? []) layers.push(await upload({ store, blobs }, layer));
  return pushJson({ store }, mediaTypes.ociManifest, { config, layers, ...content.more }, tags);
}

export async function pushModel(
  api: Pick<Api, "store" | "blobs">,
  { manifest, config, layers }: TestModel,
  tags: readonly string[] = [],
): Promise<Pushed> {
  for (const blob of [config, ...layers]) await upload(api, blob);
  return pushJson(
    api,
    manifest.mediaType,
    JSON.parse(Buffer.from(manifest.bytes).toString()),
    tags,
  );
}

async function upload(
  { store, blobs }: Pick<Api, "store" | "blobs">,
  { mediaType, bytes: given }: Content,
): Promise<Pushed> {
  const bytes = Buffer.from(given as string);
  const digest = computeDigest(bytes);
  const file = await blobs.create();
  await file.append(bytes);
  await file.commit();
  const { location } = file;
  const commit = {
    repository: app,
    digest,
    location,
    bytes: bytes.length,
    uploadId: null,
    nowMs,
  };
  value(await commitBlob(store, { ...commit, isStored }));
  return { mediaType, digest, size: bytes.length };
}

export async function pushJson(
  { store }: Pick<Api, "store">,
  mediaType: string,
  fields: object,
  tags: readonly string[] = [],
): Promise<Pushed> {
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
  const digest = computeDigest(bytes);
  const push = { repository: app, tags: tags.map(tag), digest, bytes: bytes.length, nowMs };
  const manifest = value(parseManifest(bytes, mediaType));
  const inline = { type: "inline", bytes } as const;
  value(await putManifest(store, { ...push, manifest, content: inline, actor: "tester" }));
  return { mediaType, digest, size: bytes.length };
}
