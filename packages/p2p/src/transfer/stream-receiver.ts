// Receives pieces on a data stream. A thread of the addon decrypts a whole run into a reused buffer and
// hashes its pieces, so the main thread only passes references on. This is a hot path.

import { errorMessage } from "@sampan/env";
import { pieceBytesMax, pieceHashBytes } from "@sampan/oci/model";
import { threadHasher } from "../hashing/thread-hasher.ts";
import { type Codec, codecs } from "../wire/features.ts";
import type { MessageOf } from "../wire/messages.ts";
import { decompress } from "./codecs.ts";
import type { DataStream } from "./data-stream.ts";
import type { PieceRequest, ReceivedPiece, Receiver, ReceiverDeps } from "./receiver.ts";

type Header = MessageOf<"stream-data">;

/** The pool reuses a buffer only for the same size. No run is larger than the largest piece. */
const bufferSizes = [pieceBytesMax / 16, pieceBytesMax / 4, pieceBytesMax];
/** The limit on cancelled pieces that may still arrive. */
const latePiecesMax = 1024;
const noHashes = new Uint8Array(0);

export class StreamReceiver implements Receiver {
  readonly stream: DataStream;
  /** The size of the pieces that have neither arrived nor been cancelled. */
  expectedBytes = 0;
  readonly #deps: ReceiverDeps;
  readonly #expected = new Set<PieceRequest>();
  /** Those of them that no header has named yet, in the order of their requests. */
  readonly #unannounced = new Set<PieceRequest>();
  #latePieces = 0;

  constructor(stream: DataStream, deps: ReceiverDeps) {
    this.stream = stream;
    this.#deps = deps;
  }

  expect(request: PieceRequest): void {
    this.#expected.add(request);
    this.#unannounced.add(request);
    this.expectedBytes += request.bytes;
  }

  cancel(request: PieceRequest): void {
    this.#end(request);
    if (this.#unannounced.delete(request))
      this.#latePieces = Math.min(this.#latePieces + 1, latePiecesMax);
  }

  handle(header: Header): void {
    const { link, onViolation } = this.#deps;
    const requests = this.#takeRequests(header);
    const codec = codecs.find((name) => name === header.codec && link.supports(name)) ?? null;
    const bufferBytes = bufferSizes.find((size) => size >= header.bytes);
    this.#latePieces -= header.count - requests.length;
    if (this.#latePieces < 0) onViolation("sent data that was not requested");
    else if (bufferBytes === undefined || !isValid(header, codec, requests)) {
      onViolation(`sent piece ${header.piece} with an invalid size or codec`);
    } else {
      const received = this.stream.enqueue({
        run: () =>
          codec === null
            ? this.#receivePlain(header, requests, bufferBytes)
            : this.#receiveCompressed(header, requests[0], codec),
        isCancelled: () => !requests.some((request) => this.#expected.has(request)),
      });
      received.catch((error: unknown) => this.stream.close(errorMessage(error)));
    }
  }

  #takeRequests({ channel, piece: first, count }: Header): PieceRequest[] {
    const requests: PieceRequest[] = [];
    for (const request of this.#unannounced) {
      if (requests.length === count) break;
      if (request.channel !== channel || request.piece < first || request.piece >= first + count)
        continue;
      this.#unannounced.delete(request);
      requests.push(request);
    }
    return requests;
  }

  async #receivePlain(
    header: Header,
    requests: readonly PieceRequest[],
    bufferBytes: number,
  ): Promise<void> {
    const { buffers } = this.#deps;
    const buffer = buffers.take(bufferBytes);
    // This call and each delivered piece hold the buffer.
    let holders = 1;
    const release = (): void => {
      if (--holders === 0) buffers.give(buffer);
    };
    try {
      const pieceBytes = requests[0]?.pieceBytes ?? 0;
      const hashes = new Uint8Array(header.count * pieceHashBytes);
      const run = buffer.subarray(0, header.bytes);
      const transferMs = (await this.stream.receive(run, hashes, pieceBytes)) / header.count;
      for (const request of requests) {
        if (!this.#end(request)) continue;
        const { bytes, piece } = request;
        const at = piece - header.piece;
        const content = run.subarray(at * pieceBytes, at * pieceBytes + bytes);
        const hash = hashes.subarray(at * pieceHashBytes, (at + 1) * pieceHashBytes);
        holders += 1;
        request.received({ piece, content, hash, compressed: null, transferMs, release });
      }
    } finally {
      release();
    }
  }

  async #receiveCompressed(
    { bytes, piece }: Header,
    request: PieceRequest | undefined,
    codec: Codec,
  ): Promise<void> {
    const compressed = { codec, content: Buffer.allocUnsafeSlow(bytes) };
    const transferMs = await this.stream.receive(compressed.content, noHashes, 0);
    if (request === undefined) return;
    const content = await decompress(compressed, request.bytes);
    if (content === null)
      return this.#deps.onViolation(`sent piece ${piece}, which cannot be decompressed`);
    const hash = await threadHasher().checksums(content, content.length, "sha256");
    const received: ReceivedPiece = { piece, content, hash, compressed, transferMs, release() {} };
    if (this.#end(request)) request.received(received);
  }

  /** Returns false if the piece was not expected any more. */
  #end(request: PieceRequest): boolean {
    if (!this.#expected.delete(request)) return false;
    this.expectedBytes -= request.bytes;
    return true;
  }
}

/** Returns true if the header's size gives each of the requested pieces exactly its own. */
function isValid(header: Header, codec: Codec | null, requests: readonly PieceRequest[]): boolean {
  const { bytes, count } = header;
  if (count === 0 || bytes === 0) return false;
  if (header.codec !== "")
    return codec !== null && count === 1 && requests.every((one) => bytes < one.bytes);
  return requests.every(({ piece, pieceBytes, bytes: expected }) => {
    const restBytes = bytes - (piece - header.piece) * pieceBytes;
    return Math.ceil(bytes / pieceBytes) === count && Math.min(restBytes, pieceBytes) === expected;
  });
}
