// Applies a log's range deletions to records that come in the order of their keys.

import type { RecordItem } from "../source.ts";
import type { RangeDeletion } from "./source.ts";

type Batches = AsyncIterable<readonly RecordItem[]> | Iterable<readonly RecordItem[]>;

export class DeletedRanges {
  /** The latest deletion of each range. */
  readonly #latest = new Map<string, RangeDeletion>();

  add({ start, end, timestamp }: RangeDeletion): void {
    // The keys are copied, because they share the buffer of a whole segment.
    const copy = { start: Buffer.from(start), end: Buffer.from(end), timestamp };
    const name = `${copy.start.toString("hex")}-${copy.end.toString("hex")}`;
    if (timestamp > (this.#latest.get(name)?.timestamp ?? 0n)) this.#latest.set(name, copy);
  }

  /** Leaves out the records that were written up to a deletion of their keys. */
  async *filter(
    batches: Batches,
    writtenAt: (record: RecordItem) => bigint,
  ): AsyncGenerator<readonly RecordItem[]> {
    const ahead = [...this.#latest.values()].sort((a, b) => Buffer.compare(b.start, a.start));
    // These start at or before the current key, and the latest is last.
    const begun: RangeDeletion[] = [];
    const isKept = (record: RecordItem): boolean => {
      const hasReached = (bound?: Uint8Array) =>
        bound !== undefined && Buffer.compare(bound, record.key) <= 0;
      const count = begun.length;
      while (hasReached(ahead.at(-1)?.start)) begun.push(...ahead.splice(-1));
      if (begun.length > count) begun.sort((a, b) => Number(a.timestamp - b.timestamp));
      while (hasReached(begun.at(-1)?.end)) begun.pop();
      const latest = begun.at(-1);
      return latest === undefined || latest.timestamp < writtenAt(record);
    };
    for await (const batch of batches) yield this.#latest.size === 0 ? batch : batch.filter(isKept);
  }
}
