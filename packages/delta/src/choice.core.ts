// Decides which base to use, and whether a delta beats the whole blob.

export interface Layer<Digest extends string = string> {
  readonly digest: Digest;
  readonly size: number;
  readonly mediaType: string;
}

/** A smaller blob travels whole: a delta costs round trips and the start of a thread. */
export const blobBytesMin = 512 * 1024;

/** Returns the size above which a delta saves too little to be kept or sent. */
export const deltaBytesMax = (size: number): number => Math.floor(size * 0.7);

/** The codec would find nothing in common under other compressions, or under encryption. */
export function mayHaveDelta({ size, mediaType }: Layer): boolean {
  return size >= blobBytesMin && !/zstd|bzip2|\bxz\b|encrypted/.test(mediaType);
}

/** A base that is this many times smaller or larger is taken to be another layer. */
export const sizeRatioMax = 4;

/**
 * Returns the layers that `target` has probably replaced, the likeliest first. `layers` are those of its own
 * image, and `earlier` those of the repository's other images, the newest first. A rebuilt layer keeps its
 * place in the image and roughly its size. A layer that its own image also has was not replaced.
 */
export function rankBases<Found extends Layer>(
  target: Layer,
  layers: readonly Layer[],
  earlier: readonly (readonly Found[])[],
): Found[] {
  if (!mayHaveDelta(target)) return [];
  const kept = new Set([target, ...layers].map(({ digest }) => digest));
  const place = layers.findIndex(({ digest }) => digest === target.digest);
  const costs = new Map<string, { readonly layer: Found; readonly cost: number }>();
  for (const [age, image] of earlier.entries()) {
    for (const [at, layer] of image.entries()) {
      const sizeCost = Math.abs(Math.log2(layer.size / target.size));
      if (kept.has(layer.digest) || !mayHaveDelta(layer) || sizeCost > Math.log2(sizeRatioMax))
        continue;
      const isInPlace = at === place || image.length - at === layers.length - place;
      const cost = sizeCost + (isInPlace ? 0 : 0.5) + age / 100;
      if (cost < (costs.get(layer.digest)?.cost ?? Number.POSITIVE_INFINITY))
        costs.set(layer.digest, { layer, cost });
    }
  }
  return [...costs.values()].sort((a, b) => a.cost - b.cost).map(({ layer }) => layer);
}

/** What one core is assumed to rebuild until it has been measured. */
export const rebuiltBytesPerMs = 40_000;

export interface Transfer {
  readonly size: number;
  /** Absent while the delta's size is unknown. */
  readonly deltaBytes?: number | undefined;
  readonly linkBytesPerMs: number;
  /** From `DeltaCodec.applyMs`. */
  readonly applyMs: number;
}

/** The share of a blob that a delta of unknown size is assumed to have. */
const usualShare = 0.1;

/**
 * Returns how much sooner the blob arrives as a delta. If that is not positive, it should travel whole.
 * Otherwise it is also the longest that waiting for the delta to be made can pay.
 */
export function savedMs({
  size,
  deltaBytes = size * usualShare,
  linkBytesPerMs,
  applyMs,
}: Transfer): number {
  return (size - deltaBytes) / linkBytesPerMs - applyMs;
}
