// What stays in memory of the log entries that are only on disk: their terms, and roughly their sizes.

import type { EntryId, Index, Term } from "@sampan/raft";

/** Consecutive entries of one term. */
interface Span {
  first: Index;
  last: Index;
  readonly term: Term;
  bytes: number;
}

const spanBytesMax = 1024 * 1024;

export class EvictedEntries {
  #spans: Span[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** The entry must follow the last one. */
  add({ index, term }: EntryId, bytes: number): void {
    const span = this.#spans.at(-1);
    if (span?.term === term && span.bytes < spanBytesMax) {
      span.last = index;
      span.bytes += bytes;
    } else this.#spans.push({ first: index, last: index, term, bytes });
    this.#bytes += bytes;
  }

  term(index: Index): Term | null {
    return this.#spans.find(({ first, last }) => first <= index && index <= last)?.term ?? null;
  }

  bytesUpTo(index: Index): number {
    return this.#spans.reduce((sum, span) => sum + bytesUpTo(span, index), 0);
  }

  removeUpTo(index: Index): void {
    this.#bytes -= this.bytesUpTo(index);
    this.#spans = this.#spans.filter(({ last }) => last > index);
    const [span] = this.#spans;
    if (span === undefined || index < span.first) return;
    span.bytes -= bytesUpTo(span, index);
    span.first = index + 1;
  }
}

function bytesUpTo({ bytes, first, last }: Span, index: Index): number {
  if (index < first) return 0;
  return index >= last ? bytes : Math.floor((bytes * (index + 1 - first)) / (last + 1 - first));
}
