// Sends a body that comes from S3, its cache or an upstream registry (ADR 0060). Hot path.
//
// An open source fills its queues while the client reads. So if other downloads wait for memory, a slow
// response closes its source, and reads the rest in small ranges until there is memory to spare again.

import type { ServerResponse } from "node:http";
import { type Clock, IoError } from "@sampan/env";
import type { ChunkRelease } from "@sampan/env/chunk-release";
import type { MemoryBudget, ResizableGrant } from "@sampan/env/memory";
import { type BlobBody, type BlobStream, streamMemoryBytes } from "../../../base/index.ts";
import { type Download, PartWriter, smallPartBytes } from "./body-sender.ts";

/** This is also the most that Node reads from a socket at once. */
const rangeBytes = 64 * 1024;
/** Without an open source, a response holds one range and the encrypted copy of a part. */
export const rangedMemoryBytes = rangeBytes + smallPartBytes;

type StreamBody = BlobBody & { readonly type: "stream" };

interface StreamDeps {
  readonly clock: Clock;
  readonly budget: MemoryBudget;
  readonly chunks: ChunkRelease;
}

/** Throws IoError `aborted` if the client disconnects. */
export async function sendStream(
  deps: StreamDeps,
  response: ServerResponse,
  body: StreamBody,
  download: Download,
): Promise<void> {
  const usualBytes = body.isUnbuffered === true ? 2 * smallPartBytes : streamMemoryBytes;
  const bytes = Math.min(body.bytes, usualBytes);
  const grant = await deps.budget.takeFor(download.owner, "download", bytes);
  await new StreamResponse(deps, response, body, grant).send(download).finally(grant.release);
}

interface Source {
  readonly iterator: AsyncIterator<Uint8Array>;
  readonly hasOwnChunks: boolean;
  /** Only this field may refer to the chunk during a write, so that closing the source frees it. */
  chunk: Uint8Array | null;
  taken: number;
}

class StreamResponse {
  readonly #deps: StreamDeps;
  readonly #body: StreamBody;
  readonly #grant: ResizableGrant;
  readonly #writer: PartWriter;
  #source: Source | null = null;
  #range: Buffer | null = null;
  #position = 0;

  constructor(deps: StreamDeps, response: ServerResponse, body: StreamBody, grant: ResizableGrant) {
    this.#deps = deps;
    this.#body = body;
    this.#grant = grant;
    this.#writer = new PartWriter(deps, response, () => this.#makeRoom());
  }

  async send(download: Download): Promise<void> {
    const { open, reopen, bytes } = this.#body;
    try {
      await this.#openSource(open(() => this.#writer.partBytes()));
      download.admitted();
      download.opened();
      await this.#sendSource();
      while (reopen !== undefined && this.#position < bytes) await this.#resume(reopen);
    } finally {
      this.#writer.close();
      await this.#closeSource();
    }
  }

  async #openSource(opening: Promise<BlobStream>): Promise<void> {
    const stream = await opening;
    const iterator = stream[Symbol.asyncIterator]();
    this.#source = { iterator, hasOwnChunks: stream.hasOwnChunks === true, chunk: null, taken: 0 };
  }

  /** Returns when the source has ended, or `makeRoom` has closed it. */
  async #sendSource(): Promise<void> {
    while (this.#source !== null) {
      const part = await this.#nextPart(this.#source);
      if (part === null) return;
      await this.#write(part);
    }
  }

  async #nextPart(source: Source): Promise<Uint8Array | null> {
    while (source.chunk === null || source.taken === source.chunk.length) {
      if (source.hasOwnChunks && source.chunk !== null) this.#deps.chunks.release(source.chunk);
      const next = await source.iterator.next();
      if (next.done === true) {
        if (this.#position < this.#body.bytes) throw truncated();
        return null;
      }
      source.chunk = next.value;
      source.taken = 0;
    }
    const part = source.chunk.subarray(source.taken, source.taken + this.#writer.partBytes());
    source.taken += part.length;
    // A small part must not keep a whole block of the cache alive.
    const pinsBlock = part.length <= smallPartBytes && part.buffer.byteLength > rangeBytes;
    return pinsBlock ? Buffer.from(part) : part;
  }

  #makeRoom(): void {
    const { isSlow, isWaiting } = this.#writer.pace;
    // During a write, no read of the source is in flight.
    if (!isSlow || !isWaiting || this.#source === null) return;
    if (this.#body.reopen === undefined || this.#body.bytes <= rangedMemoryBytes) return;
    if (this.#deps.budget.usage("download").waiting === 0) return;
    void this.#closeSource();
    this.#grant.resize(rangedMemoryBytes);
  }

  async #resume(reopen: NonNullable<StreamBody["reopen"]>): Promise<void> {
    const [start, end] = [this.#position, this.#body.bytes];
    const { budget } = this.#deps;
    // One job can leave nothing to spare, so a client that has sped up is treated like a new download.
    const mayStream = this.#writer.pace.isSlow
      ? budget.canSpare(streamMemoryBytes)
      : budget.hasRoom("download", streamMemoryBytes - rangedMemoryBytes);
    if (mayStream) {
      this.#grant.resize(streamMemoryBytes);
      this.#range = null;
      await this.#openSource(reopen({ start, end }));
      return await this.#sendSource();
    }
    const range = await this.#readRange(reopen({ start, end: Math.min(start + rangeBytes, end) }));
    for (let at = 0; at < range.length; at += smallPartBytes) {
      await this.#write(range.subarray(at, at + smallPartBytes));
    }
  }

  /** Reads to the end before anything is sent, which frees the connection to S3 for other responses. */
  async #readRange(opening: Promise<BlobStream>): Promise<Buffer> {
    const stream = await opening;
    this.#range ??= Buffer.allocUnsafeSlow(rangeBytes);
    let filled = 0;
    for await (const chunk of stream) {
      this.#range.set(chunk, filled);
      filled += chunk.length;
      if (stream.hasOwnChunks === true) this.#deps.chunks.release(chunk);
    }
    if (filled === 0) throw truncated();
    return this.#range.subarray(0, filled);
  }

  #write(part: Uint8Array): Promise<void> {
    this.#position += part.length;
    return this.#writer.write(part);
  }

  async #closeSource(): Promise<void> {
    const source = this.#source;
    if (source === null) return;
    this.#source = null;
    source.chunk = null;
    // The rest of the source is not needed, so its failure does not matter.
    await source.iterator.return?.().catch(() => undefined);
  }
}

function truncated(): IoError {
  return new IoError("io", "the source of the response ended early");
}
