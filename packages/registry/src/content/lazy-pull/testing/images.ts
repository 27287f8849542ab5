// Stores real images for the tests of conversions, and converts layers without a thread.

import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { computeDigest, parseManifest, type RepositoryName } from "@sampan/oci/model";
import { buildLayer, type Content, type TestImage, type TestLayer } from "@sampan/oci/testing";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { isStored, nowMs, persist, tag, value } from "../../../base/meta/testing/meta-world.ts";
import { commitBlob } from "../../blobs/blob-links.ts";
import { putManifest } from "../../manifests/manifest-push.ts";
import type { ConversionDeps } from "../run.ts";

export function layerOf(text: string): TestLayer {
  return buildLayer([{ type: "file", path: "file", bytes: Buffer.from(text) }]);
}

/** An index is stored without its images. */
export async function storeImage(
  { store, blobs }: { readonly store: Store; readonly blobs: BlobStore },
  repository: RepositoryName,
  image: TestImage | { readonly manifest: Content },
  tags: readonly string[] = [],
): Promise<void> {
  for (const { digest, bytes } of "config" in image ? [image.config, ...image.layers] : []) {
    const upload = await blobs.create();
    await upload.append(bytes);
    await upload.commit();
    const { location } = upload;
    const blob = { repository, digest, location, bytes: bytes.length, uploadId: null, nowMs };
    const { surplus } = value(await persist(() => commitBlob(store, { ...blob, isStored })));
    if (surplus !== null) await blobs.delete(surplus);
  }
  const { digest, bytes, mediaType } = image.manifest;
  const manifest = value(parseManifest(bytes, mediaType));
  const push = { repository, digest, manifest, bytes: bytes.length, actor: "tester", nowMs };
  const content = { type: "inline", bytes } as const;
  value(await persist(() => putManifest(store, { ...push, tags: tags.map(tag), content })));
}

/** Doubles a layer's bytes. `during` runs halfway, and returns the cause if the layer is invalid. */
export function convertInProcess(
  during: (layer: string) => Promise<string | null>,
): NonNullable<ConversionDeps["convertLayer"]> {
  return async (layer, { source, store }) => {
    const chunks = await Array.fromAsync(source);
    const half = Buffer.concat(chunks);
    let cause: string | null = null;
    await store(
      (async function* () {
        yield half;
        cause = await during(layer.digest);
        yield half;
      })(),
    );
    if (cause !== null) return err(cause);
    const digest = computeDigest(Buffer.concat([half, half]));
    const facts = { digest, size: 2 * half.length, diffId: digest, tocDigest: digest };
    const directories = { implied: [], special: [] };
    return ok({ type: "converted", ...facts, annotations: {}, directories });
  };
}
