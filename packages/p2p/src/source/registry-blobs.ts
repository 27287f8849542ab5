// Reads the size, the ranges and the piece hashes of a blob from an upstream registry.

import { ok } from "@sampan/env";
import type { BoundedCache } from "@sampan/env/cache";
import {
  createDigester,
  digestAlgorithm,
  parseContentRange,
  pieceHashesBytes,
  pieceHashesHeader,
  pieceHashesPath,
} from "@sampan/oci/model";
import {
  dropBody,
  type HttpResponse,
  hasPageMediaType,
  namesDigest,
  statedLength,
  webPageBytesMax,
} from "@sampan/oci/remote";
import type { BlobRequest } from "../wire/messages.ts";
import type { SourceResponse } from "./refusals.ts";
import { type Ask, protocol, readWholeBlob, webPageOutage } from "./registry-responses.ts";
import type { FoundBlob, PieceHashesRequest } from "./source.ts";

/** Maximum size of a blob that is read only to measure it. */
const measuredBytesMax = 16 * 1024 ** 3;

/**
 * Requests one byte instead of using HEAD: storage redirects are often signed for GET only, and the
 * response shows both the size and whether ranges work.
 */
export async function find(
  ask: Ask,
  measured: BoundedCache<string, number>,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<SourceResponse<FoundBlob>> {
  const asked = await askForRange(ask, { wanted, range: { start: 0, end: 1 }, signal });
  if (!asked.ok) return asked;
  const { offer, response } = asked.value;
  const range = response.header("content-range") ?? "";
  if (response.status === 206) {
    response.discard();
    const found = parseContentRange(range);
    if (found.ok && found.value.size !== null) {
      const bytes = found.value.size;
      const checked = await checkPart(ask, measured, { wanted, response, bytes, signal });
      return checked.ok ? ok({ bytes, ranges: true, ...offer }) : checked;
    }
    if (!found.ok) throw protocol(wanted, `invalid Content-Range ${JSON.stringify(range)}`);
    const size = await findSize(ask, measured, wanted, signal);
    return size.ok ? ok({ bytes: size.value, ranges: true }) : size;
  }
  // The first byte does not exist, so the blob is empty.
  if (response.status === 416 && /^bytes \*\/0$/i.test(range)) {
    response.discard();
    return ok({ bytes: 0, ranges: false });
  }
  const whole = await readWholeBlob(response, wanted);
  if (!whole.ok) return whole;
  const { bytes, stream } = whole.value;
  void dropBody(stream);
  const size = bytes === null ? await findSize(ask, measured, wanted, signal) : ok(bytes);
  return size.ok ? ok({ bytes: size.value, ranges: false }) : size;
}

interface RangeResponse {
  readonly response: HttpResponse;
  readonly offer: Pick<FoundBlob, "hasPieceHashes">;
}

export async function askForRange(
  ask: Ask,
  { wanted, range, signal }: Reading,
): Promise<SourceResponse<RangeResponse>> {
  const headers = { range: `bytes=${range.start}-${range.end - 1}` };
  const request = { of: wanted, path: blobPath(wanted), headers, signal };
  let offer = {};
  // A registry that redirects to its object store has the header on the redirect.
  const onResponse = (response: HttpResponse): void => {
    if (response.header(pieceHashesHeader) === "sha256") offer = { hasPieceHashes: true };
  };
  const asked = await ask({ ...request, method: "GET", onResponse });
  return asked.ok ? ok({ response: asked.value, offer }) : asked;
}

interface PartialResponse extends Omit<Reading, "range"> {
  readonly response: HttpResponse;
  /** The size of the whole, according to the response. */
  readonly bytes: number | null;
}

/** A web server also serves ranges of its maintenance page. */
function mayBePage(
  measured: BoundedCache<string, number>,
  { wanted, response, bytes }: Omit<PartialResponse, "signal">,
): boolean {
  if (!hasPageMediaType(response) || namesDigest(response, wanted.digest)) return false;
  return bytes !== null && bytes <= webPageBytesMax && measured.get(measuredKey(wanted)) !== bytes;
}

/** Returns true if the response is a range with all of a blob of this size, and cannot be a page. */
export function isExactly(
  measured: BoundedCache<string, number>,
  part: Omit<PartialResponse, "signal">,
): boolean {
  const given = parseContentRange(part.response.header("content-range") ?? "");
  if (part.response.status !== 206 || !given.ok || mayBePage(measured, part)) return false;
  const { start, end, size } = given.value;
  return start === 0 && end === part.bytes && size === part.bytes;
}

/** If the response may be part of a page, reads the blob once to compare the sizes. */
async function checkPart(
  ask: Ask,
  measured: BoundedCache<string, number>,
  part: PartialResponse,
): Promise<SourceResponse<null>> {
  if (!mayBePage(measured, part)) return ok(null);
  const { wanted, bytes, signal } = part;
  const size = await readSize(ask, measured, wanted, signal);
  if (!size.ok) return size;
  return size.value === bytes ? ok(null) : webPageOutage(wanted, `a range of ${wanted.digest}`);
}

function measuredKey({ registry, digest }: BlobRequest): string {
  return `${registry.toLowerCase()} ${digest}`;
}

/**
 * Returns the size of a blob whose GET response states none. If HEAD does not state it either, the
 * blob is read once, and its size is cached in `measured`. The client must already be authorized.
 */
async function findSize(
  ask: Ask,
  measured: BoundedCache<string, number>,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<SourceResponse<number>> {
  const known = measured.get(measuredKey(wanted));
  if (known !== undefined) return ok(known);
  const request = { of: wanted, path: blobPath(wanted), signal };
  const head = await ask({ ...request, method: "HEAD" });
  if (head.ok) {
    head.value.discard();
    // A length of 0 may describe the empty body of the HEAD response instead of the blob.
    const stated = head.value.status === 200 ? (statedLength(head.value) ?? 0) : 0;
    if (stated > 0) return ok(stated);
  }
  return await readSize(ask, measured, wanted, signal);
}

async function readSize(
  ask: Ask,
  measured: BoundedCache<string, number>,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<SourceResponse<number>> {
  const asked = await ask({ method: "GET", of: wanted, path: blobPath(wanted), signal });
  const whole = asked.ok ? await readWholeBlob(asked.value, wanted) : asked;
  if (!whole.ok) return whole;
  const bytes = await measure(whole.value.stream, wanted);
  measured.set(measuredKey(wanted), bytes);
  return ok(bytes);
}

/** Counts the bytes of a body. Without a stated length, only the digest shows that it is complete. */
async function measure(body: AsyncIterable<Uint8Array>, wanted: BlobRequest): Promise<number> {
  const digester = createDigester(digestAlgorithm(wanted.digest));
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > measuredBytesMax) {
      throw protocol(wanted, `no Content-Length for a blob of more than ${measuredBytesMax} bytes`);
    }
    digester.update(chunk);
  }
  const digest = digester.finish();
  if (digest === wanted.digest) return bytes;
  throw protocol(wanted, `the blob has digest ${digest}, expected ${wanted.digest}`);
}

export interface Reading {
  readonly wanted: BlobRequest;
  readonly range: { readonly start: number; readonly end: number };
  readonly signal: AbortSignal;
}

export async function read(
  ask: Ask,
  measured: BoundedCache<string, number>,
  reading: Reading,
): Promise<SourceResponse<AsyncIterable<Uint8Array>>> {
  if (reading.range.start === reading.range.end) return ok(nothing());
  const asked = await askForRange(ask, reading);
  return asked.ok ? await bodyOf(ask, measured, reading, asked.value.response) : asked;
}

/** Returns the requested range from the registry's response. */
export async function bodyOf(
  ask: Ask,
  measured: BoundedCache<string, number>,
  { wanted, range, signal }: Reading,
  response: HttpResponse,
): Promise<SourceResponse<AsyncIterable<Uint8Array>>> {
  const { start, end } = range;
  if (response.status !== 206) {
    const whole = await readWholeBlob(response, wanted);
    if (!whole.ok) return whole;
    const { bytes, stream } = whole.value;
    if (bytes === null || bytes >= end) return ok(slice(stream, wanted, { start, end }));
    void dropBody(stream);
    throw protocol(wanted, `${bytes} bytes, but at least ${end} were expected`);
  }
  const text = response.header("content-range") ?? "";
  const given = parseContentRange(text);
  if (given.ok && given.value.start === start && given.value.end === end) {
    const part = { wanted, response, bytes: given.value.size, signal };
    if (!mayBePage(measured, part))
      return ok(slice(response.stream(), wanted, { start: 0, end: end - start }));
    // The check needs a connection too, so this one must not stay open meanwhile.
    void dropBody(response.stream());
    const checked = await checkPart(ask, measured, part);
    return checked.ok ? await read(ask, measured, { wanted, range, signal }) : checked;
  }
  void dropBody(response.stream());
  throw protocol(
    wanted,
    `Content-Range ${JSON.stringify(text)} for requested bytes ${start} to ${end}`,
  );
}

/** Yields bytes [start, end) of the body without waiting for the rest. */
async function* slice(
  body: AsyncIterable<Uint8Array>,
  wanted: BlobRequest,
  { start, end }: Reading["range"],
): AsyncGenerator<Uint8Array> {
  let at = 0;
  for await (const chunk of body) {
    const from = Math.max(start - at, 0);
    const part = chunk.subarray(from, end - at);
    at += chunk.length;
    if (from < chunk.length && part.length > 0) yield part;
    if (at >= end) return;
  }
  throw protocol(wanted, `the body ended ${end - at} bytes early`);
}

async function* nothing(): AsyncGenerator<Uint8Array> {}

export async function readPieceHashes(
  ask: Ask,
  wanted: BlobRequest,
  { bytes }: PieceHashesRequest,
  signal: AbortSignal,
): Promise<Uint8Array | "pending" | null> {
  const path = pieceHashesPath(wanted.digest);
  const asked = await ask({ method: "GET", of: wanted, path, headers: {}, signal });
  if (!asked.ok) return null;
  const response = asked.value;
  const expected = pieceHashesBytes(bytes);
  if (response.status === 200 && statedLength(response) === expected) {
    return await response.bytes(expected);
  }
  void dropBody(response.stream());
  return [202, 429, 503].includes(response.status) ? "pending" : null;
}

export function blobPath({ digest }: BlobRequest): string {
  return `blobs/${digest}`;
}
