// Streams a blob to a container runtime: from the supernode's inline content, or from the piece
// store as pieces arrive, or from the upstream registry if that fails. The fallback resumes at the
// current offset, so the runtime sees one continuous stream. This is a hot path.
//
// The last chunk of a whole blob is sent only after the digest is verified, so a response with
// wrong content never completes.

import { type Env, errorCode, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { type ByteRange, createDigester, type Digest, digestAlgorithm } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import { piecesOf } from "../core/runs.ts";
import type { Membership } from "../exchange/exchange.ts";
import { SourceWait, waitOf } from "../files/waits.ts";
import type { PieceStore } from "../pieces/piece-store.ts";
import type { Refusal, Source } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import type { Downloads } from "./downloads.ts";
import type { Permission } from "./permissions.ts";
import { lazyRun, type RangeRead, runOf, verifyCached } from "./range-reads.ts";
import type { Segments } from "./segments.ts";

export interface BodyDeps {
  readonly downloads: Pick<Downloads, "open" | "close" | "checkedSource">;
  readonly segments: Pick<Segments, "parts" | "reportMismatch">;
  readonly source: Pick<Source, "read">;
  readonly store: Pick<PieceStore, "find">;
  readonly hasSupernode: () => boolean;
}

export interface BodyRequest extends RangeRead {
  readonly wanted: BlobRequest;
  readonly permission: Permission;
}

/** The registry has refused to send a blob that it had authorized, as after a token has expired. */
export class RefusedRead extends IoError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    super("refused", refusal.message);
    this.refusal = refusal;
  }
}

const chunkBytes = 256 * 1024;
/** Large chunks cost less CPU time but more memory, so only a blob's first long reads get them. */
const large = { chunkBytes: 1024 * 1024, rangeBytesMin: 32 * 1024 * 1024, readersMax: 2 };
/**
 * A closed range up to this size is fetched before its response begins. A snapshotter repeats a request
 * that gets no response, but fails the container's read if the agent dies in the middle of a body.
 */
const atOnceBytesMax = 8 * 1024 * 1024;
/** If no data arrives for this long, the agent bypasses the swarm and reads the source. */
const stallMs = 5_000;
/**
 * The stall timeout while a supernode responds. It is longer because the source may be slow, and
 * all agents falling back at once would slow it further.
 */
const supernodeStallMs = 15_000;
/** Maximum consecutive source reads that return no data. */
const vainReadsMax = 2;
/** The blob was deleted during the read, so the rest would not match the bytes already sent. */
const spoiltCodes: ReadonlySet<string> = new Set(["spoilt", "forgotten"]);
const fallbackMessage =
  "P2P download failed; reading the rest of the blob from the upstream registry";

/**
 * Throws IoError if the source also fails. Two buffers alternate: a chunk stays valid until the
 * second chunk after it is requested, so the caller can send one while the next is read.
 */
export async function* readBody(
  env: Env,
  deps: BodyDeps,
  request: BodyRequest,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { permission, range, wanted } = request;
  if (permission.content !== null) {
    yield permission.content.subarray(range.start, range.end);
    return;
  }
  // A layer is assembled from its start, which a reader of a range should not wait for.
  if (permission.isInSegments && !isWhole(request) && !(await isCached(deps, wanted.digest))) {
    return yield* readSegments(env, deps, request, signal);
  }
  let position = range.start;
  try {
    for await (const chunk of readStored(env, deps, request, signal)) {
      position += chunk.length;
      yield chunk;
    }
    return;
  } catch (error) {
    if (signal.aborted || !(error instanceof IoError)) throw error;
    const hasSegments = permission.ticket !== null || permission.isInSegments;
    if (error.code === "disk-full" && position === range.start && hasSegments) {
      const all = readSegments(env, deps, request, signal);
      const onMismatch = (): void => deps.segments.reportMismatch(wanted);
      return yield* isWhole(request)
        ? verifyRest(deps, request, { sent: 0, onMismatch }, all)
        : all;
    }
    const fields = { digest: wanted.digest, position, code: error.code, reason: error.message };
    // The pieces of a range were verified one by one, so they stand if a full disk deletes the layer.
    const isSpoilt = isLazy(request) ? error.code === "spoilt" : spoiltCodes.has(error.code);
    if (position > range.start && isSpoilt) {
      env.log.warn(
        "aborting a blob response: the bytes already sent do not match the digest",
        fields,
      );
      throw error;
    }
    env.log.warn(fallbackMessage, fields);
  }
  const rest = readDirect(deps, request, position, signal);
  yield* isWhole(request) ? verifyRest(deps, request, { sent: position }, rest) : rest;
}

function isWhole({ range, permission }: BodyRequest): boolean {
  return range.end - range.start === permission.bytes;
}

function isLazy(request: BodyRequest): boolean {
  return (
    lazyRun({ bytes: request.permission.bytes, digest: request.wanted.digest }, request) !== null
  );
}

async function isCached({ store }: BodyDeps, digest: Digest): Promise<boolean> {
  const held = await store.find(digest).catch(() => null);
  held?.release();
  return held?.proved === true;
}

function mismatch(digest: Digest): IoError {
  return new IoError("spoilt", `digest mismatch: the content does not match ${digest}`);
}

/** Verifies a response whose first `sent` bytes came from the piece store. */
async function* verifyRest(
  { store }: BodyDeps,
  { range, wanted: { digest } }: BodyRequest,
  { sent, onMismatch }: { readonly sent: number; onMismatch?(): void },
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const digester = createDigester(digestAlgorithm(digest));
  if (sent > 0) {
    const held = await store.find(digest);
    try {
      if (held?.bytes !== range.end) throw new IoError("forgotten", `${digest} left the cache`);
      const buffer = Buffer.allocUnsafe(chunkBytes);
      for (let at = 0; at < sent; at += chunkBytes) {
        digester.update(await held.read(at, Math.min(at + chunkBytes, sent), buffer));
      }
    } finally {
      held?.release();
    }
  }
  let position = sent;
  for await (const chunk of rest) {
    digester.update(chunk);
    position += chunk.length;
    if (position === range.end && digester.finish() !== digest) {
      onMismatch?.();
      throw mismatch(digest);
    }
    yield chunk;
  }
}

async function requireVerified({ complete, held }: Membership): Promise<void> {
  if (!(await complete)) throw new IoError("spoilt", `cannot verify the digest of ${held.digest}`);
  // `complete` settles only once, and a piece may have been replaced since.
  if (!(await held.prove())) throw mismatch(held.digest);
}

/** A whole download stores a supernode's pieces without hashes, so only the digest can confirm those. */
function requireHashes({ held }: Membership, range: ByteRange): void {
  const isUnhashed = (piece: PieceIndex): boolean =>
    held.have.has(piece) && held.hash(piece) === null;
  if (!piecesOf(runOf(held.bytes, range)).some(isUnhashed)) return;
  throw new IoError("unproved", `cached pieces of ${held.digest} may be from another registry`);
}

async function* readStored(
  { clock }: Env,
  { downloads, hasSupernode }: BodyDeps,
  request: BodyRequest,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { permission, range, wanted } = request;
  const download = await downloads.open(wanted, permission, request);
  const patienceMs = (): number => (hasSupernode() ? supernodeStallMs : stallMs);
  const isPart = isLazy(request);
  const verify = async (part: ByteRange): Promise<void> => {
    if (!isPart || download.isComplete) return;
    if (download.isMixed) requireHashes(download.membership, part);
    const hasSigner = permission.ticket !== null && hasSupernode();
    // A piece from the reader's own registry needs no signed hash, but an old one gets it if it can.
    const isExempt = (piece: PieceIndex): boolean =>
      !download.isMixed && (!hasSigner || download.sourcePieces.has(piece));
    const timeoutMs = hasSigner ? stallMs : 0;
    await verifyCached(clock, download.membership, { range: part, timeoutMs, isExempt }, signal);
  };
  try {
    const rangeBytes = range.end - range.start;
    if (rangeBytes <= atOnceBytesMax && isPart) await download.fetch(range, patienceMs(), signal);
    await verify(range);
    const isLarge = rangeBytes >= large.rangeBytesMin && download.readers <= large.readersMax;
    const bufferBytes = isLarge ? large.chunkBytes : Math.min(chunkBytes, rangeBytes);
    let into = Buffer.allocUnsafe(bufferBytes);
    let other = Buffer.allocUnsafe(bufferBytes);
    for (let start = range.start; start < range.end; ) {
      const chunk = await download.read(
        { start, end: range.end },
        { into, stallMs: patienceMs() },
        signal,
      );
      if (isPart) await verify({ start, end: start + chunk.length });
      // Another registry may have supplied the blob since, while this client's has proved nothing.
      if (!download.verifiedSources.has(wanted.registry.toLowerCase())) {
        throw new IoError(
          "unproved",
          `${wanted.registry} did not prove that it has ${wanted.digest}`,
        );
      }
      start += chunk.length;
      if (start === range.end && isWhole(request)) {
        await unlessAborted(requireVerified(download.membership), signal);
      }
      yield chunk;
      [into, other] = [other, into];
    }
  } finally {
    downloads.close(download);
  }
}

/** Reads a blob that does not fit in the cache. */
async function* readSegments(
  env: Env,
  deps: BodyDeps,
  request: BodyRequest,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { permission, range, wanted } = request;
  let position = range.start;
  try {
    for await (const part of deps.segments.parts(wanted, { ...permission, range }, signal)) {
      for await (const chunk of part.chunks(signal)) {
        position += chunk.length;
        yield chunk;
      }
    }
  } catch (error) {
    if (signal.aborted || !(error instanceof IoError)) throw error;
    const { code, message: reason } = error;
    env.log.warn(fallbackMessage, { digest: wanted.digest, position, code, reason });
    yield* readDirect(deps, request, position, signal);
  }
}

async function* readDirect(
  deps: BodyDeps,
  request: BodyRequest,
  position: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { range, wanted } = request;
  const source = isLazy(request) ? deps.downloads.checkedSource : deps.source;
  let start = position;
  for (let vainReads = 0; start < range.end; ) {
    const before = start;
    try {
      const read = await source.read(wanted, { start, end: range.end }, signal);
      if (!read.ok) throw waitOf(read.error) ?? new RefusedRead(read.error);
      for await (const chunk of read.value) {
        start += chunk.length;
        yield chunk;
      }
    } catch (error) {
      vainReads = start > before ? 0 : vainReads + 1;
      const isFinal = errorCode(error) === "refused" || vainReads === vainReadsMax;
      if (signal.aborted || isFinal || error instanceof SourceWait) throw error;
    }
  }
}
