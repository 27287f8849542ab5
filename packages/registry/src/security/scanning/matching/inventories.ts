// The inventories of images. Each layer is read once and its index is stored by digest; an
// inventory is merged from these indexes whenever it is needed, and is never stored.

import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { type Env, errorCode, IoError, ok } from "@sampan/env";
import { SingleFlight, unlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { LayerIndex, LayerIndexer } from "@sampan/scanner/layers";
import { type Inventory, ScanError } from "@sampan/scanner/model";
import {
  type BlobBody,
  type BlobStore,
  cacheLimit,
  modelFormatOf,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  type ArtifactContent,
  decodeCompressed,
  encodeCompressed,
  findListedManifest,
  heldBlobs,
  type LayerList,
  layerIndexes,
  locateBlobs,
  type ManifestOf,
  mayHoldProgram,
  outlineOf,
  reportSuspect,
} from "../../../content/index.ts";
import { isDocumentLayer, isRunnableImage } from "../scan.core.ts";
import { verifyLayer } from "./verified-layer.ts";

export type ImageLayers = Pick<LayerList, "layers" | "skipped" | "isData">;

export interface Inventories {
  /** Indexes the image's layers that have no current index. Throws `ScanError` for a bad layer. */
  index(image: ManifestOf, log: (line: string) => void, signal: AbortSignal): Promise<ImageLayers>;
  /** Merges the stored indexes of layers. */
  merge(reader: Reader, layers: readonly Digest[]): Promise<Inventory>;
  close(): Promise<void>;
}

/** Counted as JSON text. The parsed indexes take about twice as much. */
const cacheBytesMax = 16 * 1024 * 1024;
/** The total size of the layer indexes of one image. */
const imageBytesMax = 64 * 1024 * 1024;
const indexesPerRead = 16;
const reasonsMax = 10;
const readChunkBytes = 256 * 1024;

interface Loaded {
  readonly fields: LayerIndex;
  readonly jsonBytes: number;
}

export function createInventories(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore; readonly content: ArtifactContent },
): Inventories {
  const { store, blobs, content } = deps;
  const cache = new BoundedCache<Digest, Loaded>({
    max: cacheLimit(cacheBytesMax),
    sizeOf: ({ jsonBytes }) => jsonBytes + 200,
  });
  /** The layers that this process is indexing. */
  const inFlight = new SingleFlight<Digest, boolean>();
  let library: Promise<typeof import("@sampan/scanner/layers")> | undefined;
  let indexer: LayerIndexer | undefined;

  function loadLibrary() {
    library ??= import("@sampan/scanner/layers");
    return library;
  }

  async function listLayers(
    reader: Reader,
    image: ManifestOf,
  ): Promise<ImageLayers & { readonly isModel: boolean }> {
    const { repository, digest } = image;
    const name = `${repository}@${digest}`;
    const listed = await findListedManifest(reader, repository, { type: "digest", digest });
    if (listed === null) throw new ScanError(`artifact ${name} not found`);
    const manifest = await content.manifest(reader, listed, (parsed) => parsed);
    if (manifest === null) throw new ScanError(`the manifest of ${name} is missing or damaged`);
    const isModel = modelFormatOf(manifest) !== null;
    if (manifest.type !== "image" || !(isModel || isRunnableImage(manifest))) {
      throw new ScanError(`${name} is not a runnable image`);
    }
    // No runtime can unpack a model's other layers, such as its weights, so they leave no gap.
    const wanted = isModel ? await content.runnableLayers(reader, manifest) : manifest.layers;
    if (wanted === null) throw new ScanError(`a blob of ${name} is missing or damaged`);
    // A foreign layer is read only if this repository has it. Its URLs are never fetched.
    const held = new Set(await heldBlobs(reader, image, outlineOf(manifest)));
    const layers: Digest[] = [];
    const skipped: string[] = [];
    for (const { digest: layer, mediaType } of wanted) {
      if (!held.has(layer)) skipped.push(`layer ${layer} is not stored in this registry`);
      else if (isDocumentLayer(mediaType)) skipped.push(`layer ${layer} has the type ${mediaType}`);
      else layers.push(layer);
    }
    const further = skipped.splice(reasonsMax).length;
    if (further > 0) skipped.push(`${further} more layers were skipped`);
    return { layers, skipped, isModel };
  }

  async function hasProgram(layers: readonly Digest[], signal: AbortSignal): Promise<boolean> {
    for (const digest of layers) {
      const [blob = null] = await withSnapshot(store, (reader) => locateBlobs(reader, [digest]));
      if (blob === null || blob.isDamaged) return true;
      const body = blobs.body(blob.location, { start: 0, end: blob.bytes });
      if (await mayHoldProgram(Readable.from(openBody(body), { signal, highWaterMark: 1 })))
        return true;
    }
    return false;
  }

  /** Returns false if the layer already had a current index. */
  async function indexLayer(digest: Digest, signal: AbortSignal): Promise<boolean> {
    const { createLayerIndexer, indexVersion } = await loadLibrary();
    // This asks the store and not the cache, because the sweep may have deleted a cached index.
    const [stored, [blob = null]] = await withSnapshot(store, (reader) =>
      Promise.all([layerIndexes.readable.get(reader, digest), locateBlobs(reader, [digest])]),
    );
    // A damaged index counts as outdated, so that this scan replaces it.
    if (stored !== null && stored.version >= indexVersion) return false;
    if (blob === null) throw new ScanError("it is missing from the registry");
    if (blob.isDamaged) throw new ScanError("its data is missing or damaged");
    indexer ??= createLayerIndexer(env);
    const layer = verifyLayer({ digest, bytes: blob.bytes }, () =>
      openBody(blobs.body(blob.location, { start: 0, end: blob.bytes })),
    );
    const index = await indexer.index(layer.open, signal);
    await layer.finish(signal);
    const value = await encodeCompressed(index, "its package list");
    const written = await runTransaction<null, never>(store, async (transaction) => {
      transaction.put(layerIndexes.key(digest), value); // tidy: compressed beforehand
      return ok(null);
    });
    if (!written.ok) throw new IoError("io", `cannot store a layer index: ${written.error.code}`);
    cache.delete(digest);
    return true;
  }

  /** Waits for another scan that is indexing the layer, and takes over if that one fails. */
  async function indexOnce(digest: Digest, signal: AbortSignal): Promise<boolean> {
    for (let other = inFlight.get(digest); other !== undefined; other = inFlight.get(digest)) {
      await unlessAborted(Promise.allSettled([other]), signal);
    }
    signal.throwIfAborted();
    try {
      return await inFlight.run(digest, () => indexLayer(digest, signal));
    } catch (error) {
      const isMissing = errorCode(error) === "not-found" || errorCode(error) === "ENOENT";
      if (!signal.aborted) await reportSuspect(env, { store, blobs }, digest);
      if (!isMissing && !(error instanceof ScanError)) throw error;
      const cause = error instanceof ScanError ? error.message : "its data is missing";
      throw new ScanError(`cannot scan layer ${digest}: ${cause}`);
    }
  }

  return {
    async index(image, log, signal) {
      const { isModel, ...listed } = await withSnapshot(store, (reader) =>
        listLayers(reader, image),
      );
      const unique = [...new Set(listed.layers)];
      for (const [position, digest] of unique.entries()) {
        const state = (await indexOnce(digest, signal)) ? "indexed" : "already indexed";
        log(`layer ${position + 1} of ${unique.length} ${state}: ${digest}`);
      }
      return isModel && !(await hasProgram(unique, signal)) ? { ...listed, isData: true } : listed;
    },
    async merge(reader, layers) {
      const { mergeLayers, indexVersion } = await loadLibrary();
      const indexed: { digest: Digest; index: LayerIndex }[] = [];
      let bytes = 0;
      for (let start = 0; start < layers.length; start += indexesPerRead) {
        const batch = layers.slice(start, start + indexesPerRead);
        const cached = batch.map((digest) => cache.get(digest));
        const missing = batch.filter((_, position) => cached[position] === undefined);
        const values =
          missing.length === 0 ? [] : await reader.getMany(missing.map(layerIndexes.key));
        for (const [position, digest] of batch.entries()) {
          let loaded = cached[position];
          if (loaded === undefined) {
            const value = values[missing.indexOf(digest)];
            if (!value) throw new IoError("corrupt", `the index of layer ${digest} is missing`);
            loaded = decodeCompressed<LayerIndex>(value);
            // Another process may replace an outdated index at any time.
            if (loaded.fields.version >= indexVersion) cache.set(digest, loaded);
          }
          bytes += loaded.jsonBytes;
          if (bytes > imageBytesMax) {
            throw new ScanError(`the image's package lists exceed ${imageBytesMax >> 20} MiB`);
          }
          indexed.push({ digest, index: loaded.fields });
        }
      }
      return mergeLayers(indexed);
    },
    async close() {
      await indexer?.close();
    },
  };
}

async function* openBody(body: BlobBody): AsyncGenerator<Uint8Array> {
  if (body.type === "bytes") yield body.bytes;
  else if (body.type === "stream") yield* await body.open();
  else if (body.end > body.start) {
    const range = { start: body.start, end: body.end - 1 };
    yield* createReadStream(body.path, { ...range, highWaterMark: readChunkBytes });
  }
}
