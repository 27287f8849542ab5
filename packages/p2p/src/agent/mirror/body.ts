// Streams a blob to a container runtime: from the supernode's inline content, or from the piece
// store as pieces arrive, or from the upstream registry if that fails. The fallback resumes at the
// current offset, so the runtime sees one continuous stream. This is a hot path.
//
// The last chunk of a whole blob is sent only after the digest is verified, so a response with
// wrong content never completes. The client of a closed range cannot check the digest, so it gets
// verified bytes, or else what its own registry sends for that request (ADR 0048).

import { assert, type Env, errorCode, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { type MemoryGrant, memoryBudget } from "@sampan/env/memory";
import { pacingBytes, sendfileBytesMin } from "@sampan/env/sendfile";
import { type ByteRange, type Digest, digestAlgorithm, pieceRange } from "@sampan/oci/model";
import type { Verdict } from "../../core/blob-access.ts";
import type { PieceIndex } from "../../core/index.ts";
import { piecesOf } from "../../core/runs.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { isListed } from "../../exchange/signed-hashes.ts";
import { SourceWait, waitOf } from "../../files/waits.ts";
import { hasherOf, hashPieces } from "../../hashing/hasher.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import type { Refusal, Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Permission } from "../access/permissions.ts";
import type { Deltas } from "../deltas/deltas.ts";
import { unproved } from "../downloads/admissions.ts";
import type { Download } from "../downloads/download.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { Segments } from "../downloads/segments.ts";
import { type Passage, passUntilProved } from "../ranges/pass-through.ts";
import type { RawLayer } from "../ranges/piece-lists.ts";
import { lazyRun, type RangeRead, runOf, verifyCached } from "../ranges/range-reads.ts";
import type { BodyWriter } from "./body-writer.ts";

export interface BodyDeps {
  readonly downloads: Pick<
    Downloads,
    "open" | "close" | "discard" | "findList" | "lists" | "verifyWhole"
  >;
  readonly segments: Pick<Segments, "parts" | "reportMismatch">;
  readonly deltas?: Pick<Deltas, "prepare"> | undefined;
  readonly source: Pick<Source, "read">;
  readonly store: Pick<PieceStore, "find" | "hasher">;
  readonly hasSupernode: () => boolean;
}

type ReadRaw = RawLayer["read"];

export interface BodyRequest extends RangeRead {
  readonly wanted: BlobRequest;
  readonly permission: Permission;
  /** The consumer of the chunks, if stored bytes may be sent through it instead of being yielded. */
  readonly writer: BodyWriter | null;
  readonly pull?: Passage["pull"];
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
/**
 * Large chunks cost less CPU time but more memory, so only a blob's first long reads get them. The
 * thread pool writes them to the client.
 */
const large = { chunkBytes: 1024 * 1024, rangeBytesMin: 4 * 1024 * 1024, readersMax: 4 };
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
/** A small layer is verified within this time, and its ranges then cost the registry no requests. */
const passAfterMs = 100;
/** Maximum consecutive source reads that return no data. */
const vainReadsMax = 2;
/** The blob was deleted during the read, so the rest would not match the bytes already sent. */
const deletedCodes: ReadonlySet<string> = new Set(["digest-mismatch", "forgotten"]);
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
  const isPart = !isWhole(request) || isClosed(request);
  const segments: ReadRaw = (part, until) =>
    readSegments(env, deps, { ...request, range: part }, until);
  if (permission.isInSegments && isPart && !(await isCached(deps, wanted.digest))) {
    return yield* checkIfClosed(env, deps, { request, read: segments, mayPass: true }, signal);
  }
  let position = range.start;
  let mayPass = true;
  try {
    const stored =
      isPart || deps.deltas === undefined
        ? request
        : { ...request, permission: await deps.deltas.prepare(wanted, permission, signal) };
    for await (const chunk of readStored(env, deps, stored, signal)) {
      position += chunk.length;
      yield chunk;
    }
    return;
  } catch (error) {
    if (signal.aborted || !(error instanceof IoError)) throw error;
    position += request.writer?.storedBytes ?? 0;
    const hasSegments = permission.ticket !== null || permission.isInSegments;
    if (error.code === "disk-full" && position === range.start && hasSegments) {
      const all = checkIfClosed(env, deps, { request, read: segments, mayPass: true }, signal);
      const onMismatch = (): void => deps.segments.reportMismatch(wanted);
      return yield* isPart ? all : verifyRest(deps, request, { sent: 0, onMismatch }, all);
    }
    const fields = { digest: wanted.digest, position, code: error.code, reason: error.message };
    // The pieces of a range were verified one by one, so they stand if a full disk deletes the layer.
    const isMismatch = isClosed(request)
      ? error.code === "digest-mismatch"
      : deletedCodes.has(error.code);
    if (position > range.start && isMismatch) {
      env.log.warn(
        "aborting a blob response: the bytes already sent do not match the digest",
        fields,
      );
      throw error;
    }
    mayPass = !isMismatch;
    env.log.warn(fallbackMessage, fields);
  }
  const direct = directLayer(deps, request).read;
  const unsent = { start: position, end: range.end };
  // The rest of a whole blob looks like a closed range, but the digest verifies it.
  const rest = isClosed(request)
    ? checkIfClosed(
        env,
        deps,
        { request: { ...request, range: unsent }, read: direct, mayPass },
        signal,
      )
    : direct(unsent, signal);
  yield* isPart ? rest : verifyRest(deps, request, { sent: position }, rest);
}

function directLayer(deps: BodyDeps, request: BodyRequest): RawLayer {
  const read: ReadRaw = (range, signal) =>
    readDirect(deps, { ...request, range }, range.start, signal);
  return { wanted: request.wanted, bytes: request.permission.bytes, read };
}

interface OutsideRead {
  readonly request: BodyRequest;
  readonly read: ReadRaw;
  /** False if the layer has turned out not to match its digest. */
  readonly mayPass: boolean;
}

/** Reads a range from outside the layer's swarm. */
async function* checkIfClosed(
  env: Env,
  deps: BodyDeps,
  { mayPass, read, request }: OutsideRead,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { lists } = deps.downloads;
  const { pull, range } = request;
  if (!isClosed(request)) return yield* read(range, signal);
  const direct = directLayer(deps, request);
  const layer = { ...direct, read };
  let hashes = await findList(deps.downloads, request, signal);
  let { start } = range;
  if (hashes === null) {
    const prove: Passage["prove"] = async (passAfter, until) => {
      if (mayPass) passAfter(lists.isComputing(request.wanted) ? 0 : passAfterMs);
      hashes = await lists.compute(layer, until);
    };
    start = yield* passUntilProved(env, lists, { layer: direct, range, prove, pull }, signal);
  }
  if (start === range.end) return;
  assert(hashes !== null, "a range is passed through until there is a list");
  yield* lists.read(layer, { hashes, range: { start, end: range.end } }, signal);
}

/** Returns null if the whole layer must be read. In an outage, other nodes may still supply it. */
async function findList(
  downloads: BodyDeps["downloads"],
  { permission, wanted }: BodyRequest,
  signal: AbortSignal,
): Promise<Uint8Array | null> {
  const found = await downloads
    .findList(wanted, permission.bytes, signal)
    .catch((error: unknown) => {
      const hasSwarm = permission.ticket !== null || permission.isInSegments === true;
      if (signal.aborted || !hasSwarm || errorCode(error) === "digest-mismatch") throw error;
      return null;
    });
  if (found?.ok === false) throw waitOf(found.error) ?? new RefusedRead(found.error);
  return found?.value ?? null;
}

interface StoredRead {
  readonly download: Download;
  readonly request: BodyRequest;
}

/** Passes a closed range through until its stored pieces can be verified. Returns the position reached. */
function passThrough(
  env: Env,
  deps: BodyDeps,
  { download, request }: StoredRead,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, number> {
  const prove: Passage["prove"] = (passAfter, until) => {
    const onWait = (): void => {
      const { listDelayedAtMs } = download.state;
      if (listDelayedAtMs !== null)
        passAfter(listDelayedAtMs + passAfterMs - env.clock.monotonic());
    };
    return requireProof(deps, { download, request, onWait }, until);
  };
  return passUntilProved(
    env,
    deps.downloads.lists,
    { layer: directLayer(deps, request), range: request.range, prove, pull: request.pull },
    signal,
  );
}

/**
 * Waits until a list or the digest can verify the range. Throws like `Download.read`. It calls `onWait`
 * only while the proof would go on without this reader.
 */
async function requireProof(
  { downloads, hasSupernode }: BodyDeps,
  { download, onWait, request }: StoredRead & { onWait?(): void },
  signal: AbortSignal,
): Promise<void> {
  const { permission, wanted } = request;
  const isKnown = (): boolean => download.mayServe(wanted, true).type !== "wait";
  if (isKnown()) return;
  const ask = (): boolean => {
    const isAsked = permission.ticket !== null && hasSupernode() && download.membership.askList();
    if (isAsked) onWait?.();
    return isAsked;
  };
  await download
    .waitForProof(wanted, { goesOn: ask, stallMs: supernodeStallMs }, signal)
    .catch((error: unknown) => {
      if (errorCode(error) !== "stalled" || signal.aborted) throw error;
    });
  if (isKnown()) return;
  await findList(downloads, request, signal);
  if (isKnown()) return;
  await downloads.verifyWhole(download);
  onWait?.();
  // A fallback would read the whole layer again, so the longer timeout applies.
  await download.waitForProof(wanted, { goesOn: () => true, stallMs: supernodeStallMs }, signal);
}

/** Resolves once the client may get these bytes. Throws IoError `unproved`, or like `Download.read`. */
async function requireServable(
  { clock }: Env,
  deps: BodyDeps,
  { download, request, range }: StoredRead & { readonly range: ByteRange },
  signal: AbortSignal,
): Promise<void> {
  const { permission, wanted } = request;
  const { membership } = download;
  const decide = (): Verdict => download.mayServe(wanted, isClosed(request));
  // A read may have repaired a piece of a complete layer, which must then be verified again.
  if (decide().type === "wait") await requireProof(deps, { download, request }, signal);
  let verdict = decide();
  if (verdict.type === "verify-first" && verdict.needsSignature) {
    if (download.state.registries.isMixed) requireHashes(membership, range);
    const timeoutMs = permission.ticket !== null && deps.hasSupernode() ? stallMs : 0;
    await verifyCached(clock, membership, { range, timeoutMs }, signal);
    verdict = decide();
  }
  if (verdict.type === "verify-first") {
    await requireListed(deps, download, range, verdict.hashes);
    verdict = decide();
  }
  // Another registry may have supplied the blob since, while this client's has proved nothing.
  if (verdict.type === "no" || verdict.type === "wait") throw unproved(wanted);
}

/** Throws IoError `unproved` unless the list, or else signed hashes, confirm the pieces of a range. */
async function requireListed(
  { downloads }: BodyDeps,
  download: Download,
  range: ByteRange,
  hashes: Uint8Array | null,
): Promise<void> {
  const { membership } = download;
  const { held } = membership;
  const hashOf = async (piece: PieceIndex): Promise<Uint8Array> => {
    const { start, end } = pieceRange(held.bytes, piece);
    return await hashPieces(held, await held.read(start, end));
  };
  for (const piece of piecesOf(runOf(held.bytes, range))) {
    if (hashes === null && !membership.isWithheld(piece)) continue;
    if (hashes !== null) {
      if (isListed(hashes, piece, held.hash(piece) ?? (await hashOf(piece)))) continue;
      if (download.isPartial) downloads.discard(download);
    }
    throw new IoError("unproved", `cannot verify piece ${piece} of ${held.digest}`);
  }
}

function isWhole({ range, permission }: BodyRequest): boolean {
  return range.end - range.start === permission.bytes;
}

/** Also true for a closed range that is the whole layer, since its client may use each chunk at once. */
function isClosed(request: BodyRequest): boolean {
  return request.wanted.isPart === true || isLazy(request);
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
  return new IoError("digest-mismatch", `digest mismatch: the content does not match ${digest}`);
}

/** Verifies a response whose first `sent` bytes came from the piece store. */
async function* verifyRest(
  { store }: BodyDeps,
  { range, wanted: { digest } }: BodyRequest,
  { sent, onMismatch }: { readonly sent: number; onMismatch?(): void },
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const digester = hasherOf(store).digester(digestAlgorithm(digest));
  if (sent > 0) {
    const held = await store.find(digest);
    try {
      if (held?.bytes !== range.end) throw new IoError("forgotten", `${digest} left the cache`);
      const buffer = Buffer.allocUnsafe(chunkBytes);
      for (let at = 0; at < sent; at += chunkBytes) {
        await digester.update(await held.read(at, Math.min(at + chunkBytes, sent), buffer));
      }
    } finally {
      held?.release();
    }
  }
  let position = sent;
  for await (const chunk of rest) {
    await digester.update(chunk);
    position += chunk.length;
    if (position === range.end && digester.finish() !== digest) {
      onMismatch?.();
      throw mismatch(digest);
    }
    yield chunk;
  }
}

async function requireVerified({ complete, held }: Membership): Promise<void> {
  if (!(await complete))
    throw new IoError("digest-mismatch", `cannot verify the digest of ${held.digest}`);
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
  env: Env,
  deps: BodyDeps,
  request: BodyRequest,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { downloads, hasSupernode } = deps;
  const { permission, wanted } = request;
  let { range } = request;
  const download = await downloads.open(wanted, permission, request);
  const patienceMs = (): number => (hasSupernode() ? supernodeStallMs : stallMs);
  const isPart = isClosed(request);
  let grant: MemoryGrant | null = null;
  try {
    if (download.mayServe(wanted, isPart).type === "wait") {
      range = { ...range, start: yield* passThrough(env, deps, { download, request }, signal) };
      if (range.start === range.end) return;
    }
    const rangeBytes = range.end - range.start;
    if (rangeBytes <= atOnceBytesMax && isPart) {
      await download.fetch(range, patienceMs(), signal);
      await requireServable(env, deps, { download, request, range }, signal);
    }
    const isLarge = rangeBytes >= large.rangeBytesMin && download.readers <= large.readersMax;
    const copyBytes = isLarge ? large.chunkBytes : Math.min(chunkBytes, rangeBytes);
    // The client of a closed range checks nothing, so it gets copies, which cannot change once verified.
    const writer = isPart || rangeBytes <= sendfileBytesMin ? null : request.writer;
    const { held } = download.membership;
    const authorize = (part: ByteRange): Promise<void> =>
      requireServable(env, deps, { download, request, range: part }, signal);
    let [into, other] = [Buffer.alloc(0), Buffer.alloc(0)];
    for (let start = range.start; start < range.end;) {
      const sendsFile = writer?.canSendStored(held) === true;
      // If the budget has nothing to spare, copies are as small as the writes between `sendfile` calls.
      if (!sendsFile) grant ??= memoryBudget(env).tryTake(2 * copyBytes);
      const bufferBytes = grant === null ? pacingBytes : copyBytes;
      if (into.length !== bufferBytes) into = Buffer.allocUnsafe(bufferBytes);
      const chunk = await download.read(
        { start, end: range.end },
        { into, stallMs: patienceMs() },
        signal,
      );
      await authorize({ start, end: start + chunk.length });
      start += chunk.length;
      if (start === range.end && isWhole(request)) {
        await unlessAborted(requireVerified(download.membership), signal);
      }
      if (start === range.end) await writer?.requireIntact(held);
      yield chunk;
      [into, other] = [other, into];
      // The last byte is left for a chunk, which waits for the digest.
      if (sendsFile)
        start += await writer.sendStored(held, { start, end: range.end - 1 }, authorize);
    }
  } finally {
    grant?.release();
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
  let start = position;
  for (let vainReads = 0; start < range.end;) {
    const before = start;
    try {
      const read = await deps.source.read(wanted, { start, end: range.end }, signal);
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
