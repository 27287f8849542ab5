// The body of a response with several ranges of a blob (RFC 9110, section 14.6). The caller supplies the
// reads. Neighbouring ranges share one, and small ones run ahead of the client, so that many ranges cost
// few round trips in a row.

import { type Digest, digestHex } from "./digest.ts";
import { type ByteRange, formatContentRange } from "./range.ts";

const KiB = 1024;
const MiB = 1024 * KiB;
/** Reading a gap of this size costs less than another request. */
const gapBytesMax = 32 * KiB;
/** The largest read that is held in memory. A larger range is streamed when its turn comes. */
const spanBytesMax = MiB;
/** The limits on what one response reads ahead. */
const aheadReadsMax = 16;
const aheadBytesMax = 4 * MiB;
/** The size of a `ReadAheadBudget`. */
const budgetBytes = 64 * MiB;
/** RFC 2046 allows 70. */
const boundaryCharsMax = 64;

/** The memory that is left for reading ahead. A server passes its `MemoryBudget` instead. */
export interface ReadAheadBudget {
  freeBytes: number;
}

/** The part of a process's memory budget that is used here. */
interface MemoryBudget {
  tryTake(bytes: number): MemoryGrant | null;
}

interface MemoryGrant {
  release(): void;
}

/** A chunk may be reused once the second chunk after it is requested. */
export type ReadRange = (range: ByteRange) => AsyncIterable<Uint8Array>;

export interface Multipart {
  /** The response's `Content-Type`. */
  readonly type: string;
  /** The response's `Content-Length`. */
  readonly bytes: number;
  /** The first chunk comes after the first reads, so that their failure can still set the status. */
  chunks(read: ReadRange, budget: MemoryBudget | ReadAheadBudget): AsyncGenerator<Uint8Array>;
}

interface Part extends ByteRange {
  /** The delimiter and the headers. */
  readonly head: Uint8Array;
}

/** The range of one read, and the parts within it in ascending order. */
interface Span {
  readonly start: number;
  end: number;
  readonly parts: Part[];
  /** What the parts take in the response. */
  bytes: number;
}

export function createReadAheadBudget(): ReadAheadBudget {
  return { freeBytes: budgetBytes };
}

/** The ranges must not overlap. */
export function multipartOf(
  blob: { readonly digest: Digest; readonly bytes: number },
  ranges: readonly ByteRange[],
): Multipart {
  // No blob can contain its own digest, so not even a crafted one contains the boundary.
  const boundary = digestHex(blob.digest).slice(0, boundaryCharsMax);
  const parts = ranges.map((range, index) => {
    const head =
      `${index === 0 ? "" : "\r\n"}--${boundary}\r\nContent-Type: application/octet-stream\r\n` +
      `Content-Range: ${formatContentRange(range, blob.bytes)}\r\n\r\n`;
    return { ...range, head: Buffer.from(head) };
  });
  const spans = spansOf(parts);
  const tail = Buffer.from(`\r\n--${boundary}--\r\n`);
  return {
    type: `multipart/byteranges; boundary=${boundary}`,
    bytes: spans.reduce((sum, span) => sum + span.bytes, tail.length),
    async *chunks(read, budget) {
      yield* readSpans(spans, read, budget);
      yield tail;
    },
  };
}

function spansOf(parts: readonly Part[]): Span[] {
  const spans: Span[] = [];
  for (const part of parts) {
    const { start, end } = part;
    const bytes = part.head.length + end - start;
    const last = spans.at(-1);
    const isNear = last !== undefined && start >= last.end && start - last.end <= gapBytesMax;
    if (isNear && end - last.start <= spanBytesMax) {
      last.end = end;
      last.parts.push(part);
      last.bytes += bytes;
    } else spans.push({ start, end, parts: [part], bytes });
  }
  return spans;
}

function tryTake(budget: MemoryBudget | ReadAheadBudget, bytes: number): MemoryGrant | null {
  if ("tryTake" in budget) return budget.tryTake(bytes);
  if (bytes > budget.freeBytes) return null;
  budget.freeBytes -= bytes;
  return {
    release() {
      budget.freeBytes += bytes;
    },
  };
}

/** Without memory to spare, it streams one range after another. */
async function* readSpans(
  spans: readonly Span[],
  read: ReadRange,
  budget: MemoryBudget | ReadAheadBudget,
): AsyncGenerator<Uint8Array> {
  const begun = new Map<Span, Promise<Uint8Array>>();
  const grants = new Map<Span, MemoryGrant>();
  let heldBytes = 0;
  let next = 0;
  const readAhead = (): void => {
    for (let span = spans[next]; span && begun.size < aheadReadsMax; span = spans[++next]) {
      if (span.end - span.start > spanBytesMax) continue;
      const grant = heldBytes + span.bytes > aheadBytesMax ? null : tryTake(budget, span.bytes);
      if (grant === null) return;
      heldBytes += span.bytes;
      grants.set(span, grant);
      const content = readSpan(span, read);
      // The failure is thrown when the span's turn comes.
      content.catch(() => undefined);
      begun.set(span, content);
    }
  };
  const release = (span: Span): void => {
    heldBytes -= span.bytes;
    grants.get(span)?.release();
  };
  try {
    for (const [index, span] of spans.entries()) {
      next = Math.max(next, index);
      readAhead();
      // stargz-snapshotter repeats a request that fails before its headers, but not one that fails later.
      if (index === 0) await Promise.all(begun.values());
      const content = begun.get(span);
      if (content === undefined) {
        for (const part of span.parts) yield* streamPart(part, read);
        continue;
      }
      yield await content;
      begun.delete(span);
      release(span);
    }
  } finally {
    for (const [span, content] of begun) void content.catch(() => null).then(() => release(span));
  }
}

/** Returns the span's parts as the response has them. */
async function readSpan(span: Span, read: ReadRange): Promise<Uint8Array> {
  const content = new Uint8Array(span.bytes);
  let filled = 0;
  let position = span.start;
  let index = 0;
  for await (const chunk of read({ start: span.start, end: span.end })) {
    const end = position + chunk.length;
    for (let part = span.parts[index]; part && part.start < end; part = span.parts[++index]) {
      if (part.start >= position) {
        content.set(part.head, filled);
        filled += part.head.length;
      }
      const bytes = chunk.subarray(Math.max(part.start - position, 0), part.end - position);
      content.set(bytes, filled);
      filled += bytes.length;
      if (part.end > end) break;
    }
    position = end;
  }
  if (position < span.end) throw new Error(`a read ended ${span.end - position} bytes early`);
  return content;
}

async function* streamPart(
  { start, end, head }: Part,
  read: ReadRange,
): AsyncGenerator<Uint8Array> {
  let isFirst = true;
  for await (const chunk of read({ start, end })) {
    if (isFirst) yield head;
    isFirst = false;
    yield chunk;
  }
}
