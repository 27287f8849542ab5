// The transactions that have lately committed one contended key. A force-lock request must not lock a
// key that its own transaction has committed. To check that in the records, each waiter would read one
// for every transaction that was ahead of it in the queue. With this cache, it reads only the new ones.

import { type Key, latest, type Timestamp, timestampMax } from "../../core/index.ts";
import type { RecordReader } from "./record-reader.ts";

/** The cache starts again once it has doubled, and has grown by this many more. */
const spareCommits = 256;

export class RecentCommits {
  /** The start_ts of every commit from `#from` to `#newest`. A key's later commits are above `#newest`. */
  readonly #starts = new Set<Timestamp>();
  #from = timestampMax;
  #newest: Timestamp = 0n;
  #sizeMax = 0;

  /** Like any result from the reader, this one is valid only if the reader had no miss. */
  has(reader: RecordReader, key: Key, startTs: Timestamp): boolean {
    const isUsable = this.#from <= startTs && this.#starts.size <= this.#sizeMax;
    const floor = isUsable ? this.#newest : startTs;
    const starts: Timestamp[] = [];
    let newest = floor;
    let found = reader.seekWrite(key, timestampMax);
    while (found !== null && found.commitTs > floor) {
      // A rollback record may be above a commit that is still to come.
      if (found.write.type !== "rollback") {
        starts.push(found.write.startTs);
        newest = latest(newest, found.commitTs);
      }
      found = reader.seekWrite(key, found.commitTs - 1n);
    }
    if (reader.hasMissed) return false;
    if (!isUsable) {
      this.#starts.clear();
      this.#from = startTs;
      this.#sizeMax = 2 * starts.length + spareCommits;
    }
    for (const start of starts) this.#starts.add(start);
    this.#newest = newest;
    return this.#starts.has(startTs);
  }
}
