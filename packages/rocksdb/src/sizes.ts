// The results of measuring a key range.

export interface RowsSize {
  /** The uncompressed size of the keys and values. */
  readonly bytes: number;
  readonly rows: number;
}

export interface MeasuredPage {
  /** Runs of consecutive rows, in order, each with its first key. */
  readonly spans: readonly (RowsSize & { readonly first: Buffer })[];
  /** The first key that the spans do not cover, or null. */
  readonly rest: Buffer | null;
}
