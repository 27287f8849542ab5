// Writes a blob's body to a container runtime: chunks from memory, and between them stored pieces by
// `sendfile` (ADR 0059). This is a hot path.

import type { ServerResponse } from "node:http";
import { IoError } from "@sampan/env";
import { writeChunk } from "@sampan/env/chunk-writer";
import { FileSender, lingering } from "@sampan/env/sendfile";
import { type ByteRange, pieceIndexAt, pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../../core/index.ts";
import type { HeldBlob } from "../../pieces/piece-store.ts";
import { runOf } from "../ranges/range-reads.ts";

export class BodyWriter {
  readonly #response: ServerResponse;
  readonly #signal: AbortSignal;
  #sender: FileSender | null;
  #written: Promise<void> = Promise.resolve();
  /** From the first to the last byte that `sendStored` has sent. */
  #span: ByteRange | null = null;
  #storedBytes = 0;
  #chunkBytes = 0;
  /** The blob's counts when the span last grew. */
  #corruptions = new Map<PieceIndex, number>();

  constructor(response: ServerResponse, signal: AbortSignal) {
    this.#response = response;
    this.#signal = signal;
    this.#sender = FileSender.of(response);
  }

  /** The total that `sendStored` has sent. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** The total that has been passed to the client's connection. */
  get sentBytes(): number {
    return this.#chunkBytes + this.#storedBytes;
  }

  /** Delays the headers until the first chunk, so an early failure can still set the status. */
  async write(body: AsyncIterable<Uint8Array>, writeHead: () => void): Promise<void> {
    for await (const chunk of body) {
      writeHead();
      await this.#written;
      this.#chunkBytes += chunk.length;
      this.#written = writeChunk(this.#response, chunk, this.#signal);
      // Awaited later. This prevents an unhandled rejection if the body fails first.
      this.#written.catch(() => undefined);
    }
    await this.#written;
  }

  canSendStored(held: HeldBlob): boolean {
    return this.#sender?.isUsable === true && held.file !== null;
  }

  /**
   * Sends stored bytes from the start of `range`, after the body's latest chunk, and returns their number.
   * It waits for no piece. `authorize` throws if the client may not get a part.
   */
  async sendStored(
    held: HeldBlob,
    { start, end }: ByteRange,
    authorize: (part: ByteRange) => Promise<void>,
  ): Promise<number> {
    if (start >= end) return 0;
    await this.#written;
    const missing = held.have.firstMissing(pieceIndexAt(held.bytes, start));
    const storedEnd = missing < held.have.length ? pieceRange(held.bytes, missing).start : end;
    const part = { start, end: Math.min(end, storedEnd, start + lingering.bytesMax) };
    if (part.end <= start) return 0;
    await authorize(part);
    // Ordinary reads take over: they repair a corrupt piece, and follow a blob that has moved.
    if (!(await passesCheck(held, part))) this.#sender = null;
    if (this.#sender === null || held.file === null) return 0;
    this.#refuseCorruption(held);
    this.#corruptions = new Map(held.corruptions);
    const sent = await this.#sender.sendBorrowed(held.file.fd, start, part.end);
    if (sent > 0) this.#span = { start: this.#span?.start ?? start, end: start + sent };
    this.#storedBytes += sent;
    return sent;
  }

  /**
   * The socket refers to the file's pages until the client has read them, so later damage can reach the
   * client. This throws IoError `digest-mismatch` if it may have. Only a changed file is hashed.
   */
  async requireIntact(held: HeldBlob): Promise<void> {
    if (this.#span === null) return;
    await passesCheck(held, this.#span);
    this.#refuseCorruption(held);
  }

  /** The counts also reveal a piece that another reader has had repaired by now. */
  #refuseCorruption({ bytes, corruptions, digest }: HeldBlob): void {
    if (this.#span === null) return;
    for (const [piece, times] of corruptions ?? []) {
      const { start, end } = pieceRange(bytes, piece);
      if (
        start < this.#span.end &&
        end > this.#span.start &&
        times !== this.#corruptions.get(piece)
      )
        throw new IoError(
          "digest-mismatch",
          `${digest} was damaged in the cache while it was sent`,
        );
    }
  }
}

async function passesCheck(held: HeldBlob, range: ByteRange): Promise<boolean> {
  try {
    await held.check(runOf(held.bytes, range));
    return true;
  } catch (error) {
    if (error instanceof IoError) return false;
    throw error;
  }
}
