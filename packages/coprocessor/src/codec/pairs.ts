// hot path
// Key-value pairs as offsets into a buffer, so that reading one allocates nothing.

/** The columns of this many pairs stay in the processor's cache while they are evaluated. */
export const pairsMax = 256;

export const noBytes: Buffer = Buffer.alloc(0);
const noView: DataView = new DataView(new ArrayBuffer(0));

/** Pairs in one buffer. Each value follows its key, which is TiDB's own, without MVCC encoding. */
export class Pairs {
  bytes: Buffer = noBytes;
  view: DataView = noView;
  count = 0;
  readonly keyStarts = new Int32Array(pairsMax);
  readonly valueStarts = new Int32Array(pairsMax);
  readonly valueEnds = new Int32Array(pairsMax);

  /** Removes all pairs. The next ones are in `bytes`. */
  reset(bytes: Buffer = noBytes): void {
    this.bytes = bytes;
    this.view =
      bytes.length === 0 ? noView : new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.count = 0;
  }

  /** The caller must keep to `pairsMax`. */
  add(keyStart: number, valueStart: number, valueEnd: number): void {
    const row = this.count++;
    this.keyStarts[row] = keyStart;
    this.valueStarts[row] = valueStart;
    this.valueEnds[row] = valueEnd;
  }

  keyAt(row: number): Buffer {
    return this.bytes.subarray(this.keyStarts[row], this.valueStarts[row]);
  }
}

/** Rows of some pairs, in ascending order. */
export class Selection {
  readonly rows = new Int32Array(pairsMax);
  count = 0;
}

/** A view of one pair at a time. */
export class PairView {
  key: Buffer = noBytes;
  keyStart = 0;
  keyEnd = 0;
  value: Buffer = noBytes;
  start = 0;
  end = 0;

  /** The value is the part of `value` from `start` to `end`. */
  of(key: Buffer, value: Buffer, start: number, end: number): this {
    this.key = key;
    this.keyStart = 0;
    this.keyEnd = key.length;
    this.value = value;
    this.start = start;
    this.end = end;
    return this;
  }

  at(pairs: Pairs, row: number): this {
    if (this.key !== pairs.bytes) this.key = pairs.bytes;
    if (this.value !== pairs.bytes) this.value = pairs.bytes;
    this.keyStart = pairs.keyStarts[row] as number;
    this.start = pairs.valueStarts[row] as number;
    this.keyEnd = this.start;
    this.end = pairs.valueEnds[row] as number;
    return this;
  }
}

export const noPair: PairView = new PairView();
