// hot path
// A fixed-size hash table of the time at which keys were last written. Most writes meet no
// conflict, and the table lets them skip the seek for the key's newest write record. Many keys
// share a slot, which holds their latest timestamp. A key may therefore appear newer than it is,
// but never older.

import {
  dataKey,
  type Key,
  readInvertedTimestamp,
  type Timestamp,
  timestampBytes,
  timestampMax,
} from "../../core/index.ts";
import { slotCount, slotOf } from "./key-slots.ts";

/** The shortest write-record key: `z`, one memcomparable group of nine bytes, and the timestamp. */
const recordKeyBytesMin = 1 + 9 + timestampBytes;

export class NewestWrites {
  readonly #times = new BigUint64Array(slotCount);
  /** No record that `note` has not seen is newer than this. */
  #bound: Timestamp = timestampMax;

  /** `bound` comes from `CommitBound`. Until this is called, every key may have a newer record. */
  begin(bound: Timestamp): void {
    this.#bound = bound;
  }

  /**
   * Records a write CF key that is being written. Returns its timestamp, or 0 if it is too short to
   * have one. A raw-only store may put raw keys in the same CF. Misreading their last bytes as a
   * timestamp can only make keys appear newer.
   */
  note(recordKey: Buffer): Timestamp {
    if (recordKey.length < recordKeyBytesMin) return 0n;
    const end = recordKey.length - timestampBytes;
    const timestamp = readInvertedTimestamp(recordKey, end);
    const slot = slotOf(recordKey, end);
    if (timestamp > (this.#times[slot] ?? 0n)) this.#times[slot] = timestamp;
    return timestamp;
  }

  /** Records that unknown keys are being written, at timestamps up to this one. */
  noteUnknown(timestamp: Timestamp): void {
    if (timestamp > this.#bound) this.#bound = timestamp;
  }

  /** Returns true only if all the key's records are older than `timestamp`. False means unknown. */
  areBefore(key: Key, timestamp: Timestamp): boolean {
    if (timestamp <= this.#bound) return false;
    return timestamp > (this.#times[slotOf(dataKey(key))] ?? timestampMax);
  }
}
