// Makes a damaged layer, config or manifest of an eStargz copy again from its original. A conversion is
// deterministic, so the result has the old digest.

import { buffer } from "node:stream/consumers";
import { IoError, type Result } from "@sampan/env";
import { Channel } from "@sampan/env/async";
import type { ImageLayer, LayerConversion, Replacement } from "@sampan/oci/layers";
import { convertLayer, layerKey, planImage, rewriteImage, rewriteIndex } from "@sampan/oci/layers";
import { type Digest, type ImageIndex, parseManifest } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";
import { withSnapshot } from "../../base/index.ts";
import { listReferringManifests } from "../damage/references.store.ts";
import type { RepairSource, WantedContent } from "../damage/repair-source.ts";
import { findCopy, findOrigin } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { statManifest } from "../manifests/manifests.ts";
import type { OpenLocalRepository } from "../repositories/local-repository.ts";
import { withOriginal } from "./copies.ts";
import { findLayerRecord } from "./layer-records.store.ts";
import type { ConversionDeps } from "./run.ts";

export interface ReconversionDeps extends ConversionDeps {
  readonly localRepository: OpenLocalRepository;
}

interface Original extends ManifestOf, ConversionDeps {
  readonly local: RemoteRepository;
  readonly signal: AbortSignal;
}

/** A conversion is costly, and further originals of a shared layer would give the same result. */
const originalsMax = 3;

export function createReconversion(deps: ReconversionDeps): RepairSource {
  return {
    name: "derived",
    async *candidates(wanted, signal) {
      const originals = await withSnapshot(deps.store, async (reader) => {
        const copies = await listReferringManifests(reader, wanted);
        const origins = await Promise.all(copies.map((copy) => findOrigin(reader, copy)));
        return copies.flatMap(({ repository }, at) =>
          origins[at] ? [{ repository, digest: origins[at].original }] : [],
        );
      });
      for (const { repository, digest } of originals.slice(0, originalsMax)) {
        const local = deps.localRepository(repository, "system");
        yield {
          origin: `a new conversion of ${repository}@${digest}`,
          open: () => derive({ ...deps, repository, digest, local, signal }, wanted),
        };
      }
    },
  };
}

async function derive(original: Original, wanted: WantedContent) {
  const { local, digest, store, signal } = original;
  const { bytes, mediaType } = must(await local.getManifest({ type: "digest", digest }, signal));
  const manifest = must(parseManifest(bytes, mediaType));
  if (manifest.type === "index") {
    const index = rewriteIndex(bytes, await copiesOfChildren(original, manifest));
    return index && [withOriginal(index.bytes, digest)];
  }
  const config = await buffer(must(await local.getBlob(manifest.config.digest, { signal })).stream);
  const conversions = new Map<string, LayerConversion>();
  for (const layer of must(planImage(manifest, config))) {
    const { done } = await withSnapshot(store, (reader) => findLayerRecord(reader, layer.digest));
    const conversion = done?.conversion ?? (await convert(original, layer, discard));
    if (conversion.type === "converted" && conversion.digest === wanted.digest) {
      return streamConverted(original, layer);
    }
    conversions.set(layerKey(layer), conversion);
  }
  const { content } = rewriteImage(
    { bytes, manifest, config },
    (layer) => conversions.get(layerKey(layer)) as LayerConversion,
  );
  if (wanted.kind === "manifest") return [withOriginal(content?.manifest.bytes ?? bytes, digest)];
  return content?.config.digest === wanted.digest ? [content.config.bytes] : null;
}

function copiesOfChildren({ store, repository }: Original, { children }: ImageIndex) {
  return withSnapshot(store, async (reader) => {
    const copies = new Map<Digest, Replacement>();
    for (const child of children) {
      const digest = await findCopy(reader, { repository, digest: child.digest });
      const copy = digest && (await statManifest(reader, repository, { type: "digest", digest }));
      if (copy) copies.set(child.digest, { mediaType: copy.mediaType, digest, size: copy.bytes });
    }
    return copies;
  });
}

async function convert(
  original: Original,
  layer: ImageLayer,
  store: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<LayerConversion> {
  const { local, signal } = original;
  const source = must(await local.getBlob(layer.digest, { signal })).stream;
  return must(await (original.convertLayer ?? convertLayer)(layer, { source, store }, { signal }));
}

async function* streamConverted(original: Original, layer: ImageLayer) {
  const outputs = new Channel<{ chunks: AsyncIterable<Uint8Array>; done(): void }>();
  // The conversion keeps its temporary file until `done` is called.
  const converting = convert(
    original,
    layer,
    (chunks) => new Promise((done) => outputs.push({ chunks, done })),
  ).then(
    () => outputs.end(),
    (error: unknown) => outputs.end(error),
  );
  for await (const { chunks, done } of outputs) {
    try {
      yield* chunks;
    } finally {
      done();
      await converting;
    }
  }
}

async function discard(chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of chunks);
}

function must<Value>(result: Result<Value, string | { readonly message: string }>): Value {
  if (result.ok) return result.value;
  throw new IoError("io", typeof result.error === "string" ? result.error : result.error.message);
}
