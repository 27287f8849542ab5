// Combines the resolved timestamps of ranges into one for all keys.
//
// A span is a lasting fact about its keys, so it counts whichever store sent it, and however its
// region has changed since.

import { earliest, type Timestamp, timestampMax } from "../../core/index.ts";
import type { Span } from "../../proto/feedpb.ts";

/** It reaches to the start of the next segment. */
interface Segment {
  readonly start: string;
  resolvedTs: Timestamp;
}

export class Frontier {
  /** The segments are in order, and cover all keys. */
  #segments: readonly Segment[];
  #timestamp: Timestamp;

  constructor(checkpoint: Timestamp) {
    this.#segments = [{ start: "", resolvedTs: checkpoint }];
    this.#timestamp = checkpoint;
  }

  /** Every key is resolved up to this timestamp. */
  get timestamp(): Timestamp {
    return this.#timestamp;
  }

  /** A span does not count for keys that are resolved only below its `fromTs`: they have a gap. */
  add(spans: readonly Span[]): void {
    const segments = this.#splitAt(spans.flatMap(({ endKey, startKey }) => [startKey, endKey]));
    const indexes = new Map(segments.map(({ start }, index) => [start, index]));
    for (const { endKey, fromTs, resolvedTs, startKey } of spans) {
      const end = endKey.length === 0 ? segments.length : indexes.get(textOf(endKey));
      for (const segment of segments.slice(indexes.get(textOf(startKey)), end)) {
        if (fromTs <= segment.resolvedTs && segment.resolvedTs < resolvedTs) {
          segment.resolvedTs = resolvedTs;
        }
      }
    }
    this.#segments = segments.filter(
      ({ resolvedTs }, index) => resolvedTs !== segments[index - 1]?.resolvedTs,
    );
    this.#timestamp = this.#segments.map((each) => each.resolvedTs).reduce(earliest, timestampMax);
  }

  #splitAt(keys: readonly Uint8Array[]): Segment[] {
    const known = new Map(this.#segments.map(({ resolvedTs, start }) => [start, resolvedTs]));
    let resolvedTs = this.#timestamp;
    return [...new Set([...known.keys(), ...keys.map(textOf)])].sort().map((start) => {
      resolvedTs = known.get(start) ?? resolvedTs;
      return { start, resolvedTs };
    });
  }
}

/** Latin-1 strings sort as their bytes do. */
function textOf(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}
