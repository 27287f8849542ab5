// The part of an image that `preheat --startup` loads: of each layer, what its recorded start read
// and its table of contents. A blob that has neither is needed whole.

import { err, ok, type Result } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import {
  type Descriptor,
  type Digest,
  pieceCount,
  pieceIndexAt,
  pieceRange,
} from "@sampan/oci/model";
import { type BlobRequest, inlineBytesMax } from "../wire/messages.ts";
import { type FoundStart, limitStart } from "../wire/start-messages.ts";
import type { Loader, Progress, ReadBytes } from "./task.ts";

/** The layers that are read lazily. One has null if no start of it is recorded. */
export type LazyLayers = ReadonlyMap<Digest, FoundStart | null>;

const estargzToc = "containerd.io/snapshot/stargz/toc.digest";
/** Its value begins with the table's offset. */
const zstdToc = "io.github.containers.zstd-chunked.manifest-position";
const estargzFooterBytes = 51;
/** The snapshotter rounds its reads to chunks of this size. */
const chunkBytes = 50_000;
/** Only the end of a larger table of contents is loaded. */
const tocBytesMax = 64 * 1024 * 1024;
const parallelLookups = 8;
const unrecorded = "no start of the image is recorded";

/** Returns the reason if no start of the image is recorded. */
export async function findLazyLayers(
  blobs: readonly Descriptor[],
  findStart: (digest: Digest) => Promise<FoundStart | null>,
): Promise<Result<LazyLayers, string>> {
  const large = blobs.filter(({ size }) => size > inlineBytesMax);
  const layers = new Map<Digest, FoundStart | null>();
  await forEachConcurrently(large, parallelLookups, async (blob) => {
    const start = await findStart(blob.digest);
    if (start !== null || hasToc(blob)) layers.set(blob.digest, start);
  });
  const starts = [...layers.values()];
  if (starts.length === 0 && large.length > 0) {
    return err(`${unrecorded}, and it has no eStargz layers; name its lazy form, such as TAG-esgz`);
  }
  // A base layer's record from another repository does not show that this image has started.
  if (starts.some((start) => start?.isOwn) || !starts.includes(null)) return ok(layers);
  return err(`${unrecorded}; start it once on a node with lazy pulls, or leave out --startup`);
}

export interface LayerLoad {
  readonly layer: Descriptor;
  readonly start: FoundStart | null;
  readonly request: () => BlobRequest;
  readonly progress: Progress;
}

export async function loadLazyLayer(
  loader: Pick<Loader, "pieces">,
  { layer, progress, request, start }: LayerLoad,
  signal: AbortSignal,
): Promise<void> {
  const { size } = layer;
  const bytesOf = (piece: number): number =>
    pieceRange(size, piece).end - pieceRange(size, piece).start;
  const counted = new Set<number>();
  const stored = new Set<number>();
  const onStored = (piece: number): void => {
    if (!stored.has(piece)) progress.bytesDone += bytesOf(piece);
    stored.add(piece);
  };
  const load = (pieces: readonly number[]): Promise<ReadBytes> => {
    for (const piece of pieces) {
      if (!counted.has(piece)) progress.bytesTotal += bytesOf(piece);
      counted.add(piece);
    }
    return loader.pieces({ request, bytes: size, pieces, onStored }, signal);
  };
  const from = (offset: number): number[] =>
    sequence(pieceIndexAt(size, Math.max(offset, size - tocBytesMax, 0)), pieceCount(size));

  const { pieces, prefetchPieces } = limitStart(start ?? { pieces: [], prefetchPieces: 0 }, size);
  if (pieces.length > 0) await load([...pieces, ...sequence(0, prefetchPieces)]);
  if (!hasToc(layer)) return;
  // A mount begins with a probe of the first bytes, and then reads the footer.
  const footerStart = size - estargzFooterBytes;
  const read = await load([0, ...from(footerStart - chunkBytes)]);
  const tocStart = tocStartOf(layer, await read(footerStart, size));
  if (tocStart < size) await load(from(tocStart - chunkBytes));
}

function hasToc({ annotations }: Descriptor): boolean {
  return estargzToc in annotations || zstdToc in annotations;
}

/** Returns NaN if neither the annotation nor the footer has the offset. */
function tocStartOf({ annotations }: Descriptor, footer: Uint8Array): number {
  const position = annotations[zstdToc];
  if (position !== undefined) return Number.parseInt(position, 10);
  const [, offset = ""] = /([0-9a-f]{16})STARGZ/.exec(Buffer.from(footer).toString("latin1")) ?? [];
  return Number.parseInt(offset, 16);
}

function sequence(first: number, end: number): number[] {
  return Array.from({ length: end - first }, (_, index) => first + index);
}
