// Parses and formats `Range` and `Content-Range` for downloads (RFC 9110, section 14) and for
// uploads, which have their own syntax (OCI distribution-spec, "Pushing a blob in chunks").
// Internally a range is half-open, [start, end); in headers the end is inclusive. Only this file
// converts.

import type { Result } from "./result.ts";
import { err, ok } from "./result.ts";

export interface ByteRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export type RangeRequest =
  /** No range, or one that section 14.2 allows ignoring: another unit or bad syntax. */
  | { readonly type: "whole" }
  | { readonly type: "partial"; readonly range: ByteRange }
  /** Respond with 416 and `formatUnsatisfiedRange`. */
  | { readonly type: "unsatisfiable" };

export type RangesRequest =
  | RangeRequest
  /** Two or more ranges that do not overlap, in the order of the request. */
  | { readonly type: "multipart"; readonly ranges: readonly ByteRange[] }
  /** Respond with 400, after which podman halves its ranges and stargz-snapshotter sends one. */
  | { readonly type: "too-many" };

/** podman merges its ranges until they are no more than this. */
export const rangesMax = 1_024;
const rangeCharsMax = 128;
const whole = { type: "whole" } as const;
const unsatisfiable = { type: "unsatisfiable" } as const;

/** Like `parseRanges`, for a server that ignores a header with several ranges. */
export function parseRange(header: string | undefined, size: number): RangeRequest {
  const parsed = header?.includes(",") ? whole : parseRanges(header, size);
  return parsed.type === "multipart" || parsed.type === "too-many" ? whole : parsed;
}

/**
 * `header` is the request's `Range`, `size` the length of the content in bytes. Ranges outside the
 * content are left out, and overlapping ones are merged, so no byte is sent twice.
 */
export function parseRanges(header: string | undefined, size: number): RangesRequest {
  if (header === undefined || !/^bytes=/i.test(header)) return whole;
  const items = header.slice("bytes=".length).split(",");
  // A list may have empty elements (section 5.6.1.2).
  const texts = items.filter((item) => item.trim() !== "");
  if (texts.length === 0) return whole;
  if (texts.length > rangesMax) return { type: "too-many" };
  const ranges: ByteRange[] = [];
  for (const text of texts) {
    if (text.length > rangeCharsMax) return whole;
    const [, first = "", last = ""] = /^([0-9]*)\s*-\s*([0-9]*)$/.exec(text.trim()) ?? [];
    if (first === "" && last === "") return whole;
    const isClosed = first !== "" && last !== "";
    // Section 14.2 allows rejecting a reversed range. The client would not want the full content.
    if (isClosed && Number(last) < Number(first)) return unsatisfiable;
    const start = first === "" ? Math.max(size - Number(last), 0) : Number(first);
    const end = isClosed ? Math.min(Number(last) + 1, size) : size;
    if (start < end) ranges.push({ start, end });
  }
  const merged = ranges.length > 1 ? mergeOverlaps(ranges) : ranges;
  if (merged.length > 1) return { type: "multipart", ranges: merged };
  const [range] = merged;
  return range === undefined ? unsatisfiable : { type: "partial", range };
}

/** Returns true for a lone `bytes=N-`, with which a runtime resumes a pull or reads it in parallel. */
export function isOpenRange(header: string | undefined): boolean {
  return header !== undefined && !header.includes(",") && header.trimEnd().endsWith("-");
}

/**
 * A merged range takes the place of its first member. Ranges that only touch stay apart, because podman
 * ignores the `Content-Range` of a part and expects one part for each of its ranges.
 */
function mergeOverlaps(ranges: readonly ByteRange[]): ByteRange[] {
  const placed = ranges.map((range, place) => ({ ...range, place }));
  const merged: typeof placed = [];
  for (const next of placed.sort((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last === undefined || next.start >= last.end) merged.push(next);
    else {
      last.end = Math.max(last.end, next.end);
      last.place = Math.min(last.place, next.place);
    }
  }
  return merged.sort((a, b) => a.place - b.place).map(({ start, end }) => ({ start, end }));
}

/** Returns the `Content-Range` of a 206 response. */
export function formatContentRange(range: ByteRange, size: number): string {
  return `bytes ${range.start}-${range.end - 1}/${size}`;
}

/** Returns the `Content-Range` of a 416 response. */
export function formatUnsatisfiedRange(size: number): string {
  return `bytes */${size}`;
}

/** The `Content-Range` of a 206; `size` is null where the server does not know it (`*`). */
export function parseContentRange(
  header: string,
): Result<ByteRange & { readonly size: number | null }, "content-range-invalid"> {
  const match = /^bytes ([0-9]{1,16})-([0-9]{1,16})\/([0-9]{1,16}|\*)$/i.exec(header);
  if (match === null) return err("content-range-invalid");
  const range = closedRange(match[1], match[2]);
  if (range === null) return err("content-range-invalid");
  const size = match[3] === "*" ? null : Number(match[3]);
  if (size !== null && (!Number.isSafeInteger(size) || range.end > size)) {
    return err("content-range-invalid");
  }
  return ok({ ...range, size });
}

/**
 * The `Content-Range: start-last` of a chunk; `bytes start-last/size`, which some send, is read
 * too.
 */
export function parseChunkRange(header: string): Result<ByteRange, "content-range-invalid"> {
  const match = /^(?:bytes[ =])?([0-9]{1,16})-([0-9]{1,16})(?:\/(?:[0-9]{1,16}|\*))?$/i.exec(
    header,
  );
  const range = match === null ? null : closedRange(match[1], match[2]);
  return range === null ? err("content-range-invalid") : ok(range);
}

/** The `Content-Range` of a chunk that is not empty. */
export function formatChunkRange(range: ByteRange): string {
  return `${range.start}-${range.end - 1}`;
}

/**
 * Returns the `Range` header that reports an upload's progress. An empty upload is `0-0`, as in
 * distribution, which is indistinguishable from one byte.
 */
export function formatUploadRange(bytes: number): string {
  return `0-${Math.max(bytes - 1, 0)}`;
}

/** Returns the number of bytes stored according to an upload's `Range`. `0-0` is read as none. */
export function parseUploadRange(header: string): Result<number, "content-range-invalid"> {
  const range = parseChunkRange(header);
  if (!range.ok) return range;
  if (range.value.start !== 0) return err("content-range-invalid");
  return ok(range.value.end === 1 ? 0 : range.value.end);
}

function closedRange(first: string | undefined, last: string | undefined): ByteRange | null {
  const start = Number(first);
  const end = Number(last) + 1;
  return Number.isSafeInteger(end) && start < end ? { start, end } : null;
}
