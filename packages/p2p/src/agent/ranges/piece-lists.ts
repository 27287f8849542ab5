// Reads ranges of a layer outside its swarm. Their client cannot check the digest, so each piece is checked
// against a list of hashes: one that this node has, the registry's, or one from a read of the whole layer.

import { type Clock, IoError, ok, ownBytes, type Result } from "@sampan/env";
import { SingleFlight, unlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type ByteRange, pieceIndexAt, pieceRange } from "@sampan/oci/model";
import { isListed } from "../../exchange/signed-hashes.ts";
import { type Hasher, hashPieces } from "../../hashing/hasher.ts";
import { ListHasher } from "../../hashing/list-hasher.ts";
import { type FoundBlob, pendingMsMax, type Refusal, type Source } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import { callerKey } from "../access/permissions.ts";

/** The unchecked bytes of one layer. */
export interface RawLayer {
  readonly wanted: BlobRequest;
  readonly bytes: number;
  read(range: ByteRange, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

type Known = Uint8Array | "none" | "wrong";

/** The least recently used lists are dropped first. */
const listBytesMax = 8 * 1024 * 1024;
const listsMax = 4_096;
/** A registry is asked again after this time, since it may have computed or repaired the hashes. */
const rememberMs = 300_000;
const askEveryMs = 1_000;
/** How long a read that verifies a layer outlasts its last client, which may ask again. */
export const verifyingMs = 120_000;

export class PieceLists {
  readonly #clock: Clock;
  readonly #hasher: Hasher | undefined;
  readonly #source: Pick<Source, "find" | "pieceHashes">;
  readonly #lists: BoundedCache<string, Known>;
  /** When the wait for each pending list ends. A client that hangs up and asks again continues it. */
  readonly #deadlines: BoundedCache<string, number>;
  readonly #passable: BoundedCache<string, boolean>;
  readonly #probing = new SingleFlight<string, boolean>();
  readonly #asking = new SingleFlight<string, Result<Uint8Array | null, Refusal>>();
  readonly #computing = new SingleFlight<string, Uint8Array>();

  constructor(clock: Clock, source: Pick<Source, "find" | "pieceHashes">, hasher?: Hasher) {
    this.#hasher = hasher;
    this.#clock = clock;
    this.#source = source;
    this.#deadlines = new BoundedCache<string, number>({ clock, max: listsMax });
    this.#passable = new BoundedCache<string, boolean>({ clock, max: listsMax, ttlMs: rememberMs });
    this.#lists = new BoundedCache<string, Known>({
      clock,
      max: listBytesMax,
      sizeOf: ({ length }) => Math.max(length, listBytesMax / listsMax),
    });
  }

  add(wanted: BlobRequest, hashes: Uint8Array): void {
    this.#lists.set(keyOf(wanted), ownBytes(hashes));
  }

  /** Returns the list that this node or the registry has, or null. */
  async find(
    wanted: BlobRequest,
    bytes: number,
    signal: AbortSignal,
  ): Promise<Result<Uint8Array | null, Refusal>> {
    const key = keyOf(wanted);
    const known = this.#lists.get(key);
    if (known === "wrong") throw mismatch(wanted);
    if (known !== undefined) return ok(known === "none" ? null : known);
    return await this.#asking.runUnlessAborted(callerKey(wanted), signal, async (until) => {
      const found = await this.#source.find(wanted, until);
      if (!found.ok) return found;
      this.#notePassable(key, found.value);
      const isOffered = found.value.hasPieceHashes === true && found.value.bytes === bytes;
      for (; ; await this.#clock.sleep(askEveryMs, until)) {
        const hashes = isOffered
          ? await this.#source.pieceHashes?.(wanted, { bytes }, until)
          : null;
        if (hashes === "pending" && this.#mayWait(key, bytes)) continue;
        this.#deadlines.delete(key);
        const list = hashes === "pending" ? null : (hashes ?? null);
        if (!this.#lists.has(key)) this.#lists.set(key, list ? ownBytes(list) : "none", rememberMs);
        return ok(list);
      }
    });
  }

  /** Returns true if ranges of the layer may be passed through. Throws the source's errors. */
  async isPassable(wanted: BlobRequest, signal: AbortSignal): Promise<boolean> {
    const key = keyOf(wanted);
    const probe = async (until: AbortSignal): Promise<boolean> => {
      const found = await this.#source.find(wanted, until);
      return found.ok && this.#notePassable(key, found.value);
    };
    return (
      this.#passable.get(key) ??
      (await this.#probing.runUnlessAborted(callerKey(wanted), signal, probe))
    );
  }

  /** A registry with hashes needs no whole read, and one without ranges sends a copy each time. */
  #notePassable(key: string, { hasPieceHashes, ranges }: FoundBlob): boolean {
    const isPassable = ranges && hasPieceHashes !== true;
    this.#passable.set(key, isPassable);
    return isPassable;
  }

  #mayWait(key: string, bytes: number): boolean {
    const now = this.#clock.monotonic();
    const deadline = this.#deadlines.get(key);
    if (deadline !== undefined) return now < deadline;
    const waitMs = pendingMsMax(bytes);
    this.#deadlines.set(key, now + waitMs, waitMs + rememberMs);
    return true;
  }

  isComputing(wanted: BlobRequest): boolean {
    return this.#computing.get(keyOf(wanted)) !== undefined;
  }

  /** Streams the layer once for all callers. Throws IoError `digest-mismatch` for wrong content. */
  compute(layer: RawLayer, signal: AbortSignal): Promise<Uint8Array> {
    const { bytes, wanted } = layer;
    const key = keyOf(wanted);
    const stream = async (until: AbortSignal): Promise<Uint8Array> => {
      const list = new ListHasher({ bytes, digest: wanted.digest, hasher: this.#hasher });
      for await (const chunk of layer.read({ start: 0, end: bytes }, until)) {
        await list.update(chunk);
      }
      const hashes = list.finish();
      if (hashes === null) {
        this.#lists.set(key, "wrong", rememberMs);
        throw mismatch(wanted);
      }
      this.add(wanted, hashes);
      return hashes;
    };
    const late = new AbortController();
    const computing = this.#computing.runUnlessAborted(key, late.signal, stream);
    return unlessAborted(computing, signal).finally(() => {
      if (!signal.aborted) return;
      const timer = this.#clock.timer(verifyingMs, () => late.abort());
      void computing.catch(() => undefined).then(() => timer.cancel());
    });
  }

  /** Yields a range, after checking the pieces that contain it. Throws IoError `digest-mismatch`. */
  async *read(
    { bytes, read, wanted }: RawLayer,
    { hashes, range }: { readonly hashes: Uint8Array; readonly range: ByteRange },
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    let piece = pieceAt(bytes, range.start);
    let content = Buffer.allocUnsafe(piece.end - piece.start);
    let filled = 0;
    const pieces = { start: piece.start, end: pieceAt(bytes, range.end - 1).end };
    for await (const chunk of read(pieces, signal)) {
      for (let at = 0; at < chunk.length;) {
        const part = chunk.subarray(at, at + content.length - filled);
        content.set(part, filled);
        at += part.length;
        filled += part.length;
        if (filled < content.length) break;
        const hash = await hashPieces({ bytes, hasher: this.#hasher }, content);
        if (!isListed(hashes, piece.index, hash)) {
          const what = `piece ${piece.index} of ${wanted.digest}`;
          throw new IoError(
            "digest-mismatch",
            `${what} from ${wanted.registry} does not match its hash`,
          );
        }
        yield content.subarray(Math.max(range.start - piece.start, 0), range.end - piece.start);
        if (piece.end >= range.end) return;
        piece = pieceAt(bytes, piece.end);
        content = Buffer.allocUnsafe(piece.end - piece.start);
        filled = 0;
      }
    }
    const message = `the upstream response ended in the middle of piece ${piece.index}`;
    throw new IoError("interrupted", message);
  }
}

function keyOf({ digest, registry }: BlobRequest): string {
  return `${registry.toLowerCase()} ${digest}`;
}

function mismatch({ digest, registry }: BlobRequest): IoError {
  return new IoError(
    "digest-mismatch",
    `digest mismatch: ${registry} served wrong content for ${digest}`,
  );
}

function pieceAt(bytes: number, position: number): ByteRange & { readonly index: number } {
  const index = pieceIndexAt(bytes, position);
  return { index, ...pieceRange(bytes, index) };
}
