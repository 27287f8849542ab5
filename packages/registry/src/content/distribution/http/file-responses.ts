// Sends a blob's file to a client (ADR 0059): by `sendfile` over plain HTTP, and through one small buffer
// over TLS. What those cannot send is copied by ordinary reads, which also report any damage. Hot path.

import { type FileHandle, open } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { type Clock, errorCode, errorMessage, IoError } from "@sampan/env";
import type { MemoryBudget } from "@sampan/env/memory";
import { CachedReader, FileSender, pacingBytes, sendfileBytesMin } from "@sampan/env/sendfile";
import type { BlobBody } from "../../../base/index.ts";
import { type Download, largePartBytes, PartWriter, smallPartBytes } from "./body-sender.ts";
import { SendBuffers } from "./send-buffers.ts";

/** Larger reads cost less CPU time, so the first few copies get them. */
const copying = { largeBytes: 1024 * 1024, largeStreamsMax: 8, bytes: 256 * 1024 };

type FileBody = BlobBody & { readonly type: "file" };

interface Transfer {
  readonly response: ServerResponse;
  readonly writer: PartWriter;
  readonly body: FileBody;
  readonly file: FileHandle;
  readonly buffer: Buffer;
  /** The offset of the next byte to take from the file. */
  position: number;
}

export class FileResponses {
  readonly #deps: { readonly clock: Clock; readonly budget: MemoryBudget };
  readonly #buffers: SendBuffers;
  #copies = 0;
  /** The plain text of all TLS responses passes through this buffer, so it stays in the CPU's cache. */
  #shared: Buffer | null = null;

  constructor(clock: Clock, budget: MemoryBudget) {
    this.#deps = { clock, budget };
    this.#buffers = new SendBuffers(budget);
  }

  /** Throws IoError `aborted` if the client disconnects. */
  async send(response: ServerResponse, body: FileBody, download: Download): Promise<void> {
    const bytes = body.end - body.start;
    const isSmall = bytes <= sendfileBytesMin;
    const sender = isSmall ? null : FileSender.of(response);
    // A TLS response leaves its own buffer untouched unless it must copy, but node:tls holds as much.
    const partBytes = sender === null ? smallPartBytes : pacingBytes;
    const buffer = await this.#buffers.take(download.owner, isSmall ? bytes : partBytes);
    const writer = new PartWriter(this.#deps, response);
    let file: FileHandle | null = null;
    try {
      download.admitted();
      file = await openFile(body);
      download.opened();
      const transfer = { response, writer, body, file, buffer: buffer.bytes, position: body.start };
      if (sender !== null) await sendUncopied(transfer, sender);
      else if (!isSmall) await this.#sendFromCache(transfer);
      await this.#copyRest(transfer);
    } finally {
      writer.close();
      buffer.release();
      await file?.close();
    }
  }

  async #sendFromCache(transfer: Transfer): Promise<void> {
    const { body, file } = transfer;
    const reader = CachedReader.of(file.fd);
    let loadedEnd = transfer.position;
    while (reader !== null && transfer.position < body.end) {
      if (transfer.position === loadedEnd) loadedEnd += await reader.load(loadedEnd, body.end);
      this.#shared ??= Buffer.allocUnsafeSlow(largePartBytes);
      const into = this.#shared.subarray(
        0,
        Math.min(loadedEnd - transfer.position, transfer.writer.partBytes()),
      );
      const count = reader.read(into, transfer.position);
      if (count === 0) return;
      transfer.position += count;
      await this.#sendShared(transfer, into.subarray(0, count));
    }
  }

  /**
   * node:tls normally encrypts a write at once, which frees the buffer for the next response. Without proof
   * of that, as for a pipelined response that awaits its turn, the write keeps the buffer for good.
   */
  #sendShared({ response, writer }: Transfer, part: Buffer): Promise<void> {
    const wasIdle = response.writableLength === 0 && encryptedBytes(response) === 0;
    // Unless the socket is corked already, node:http corks it until the next tick.
    response.socket?.cork();
    const sent = writer.write(part);
    response.socket?.uncork();
    const isEncrypted = wasIdle && encryptedBytes(response) > part.length;
    if (!isEncrypted) this.#shared = null;
    return sent;
  }

  async #copyRest(transfer: Transfer): Promise<void> {
    const { body, buffer, writer } = transfer;
    while (transfer.position < body.end) {
      const left = body.end - transfer.position;
      const partBytes = this.#copies < copying.largeStreamsMax ? copying.largeBytes : copying.bytes;
      const pairBytes = 2 * Math.min(left, partBytes);
      const pair =
        left > buffer.length ? this.#buffers.tryTake(pairBytes, writer.pace.optionalShare) : null;
      if (pair === null) {
        await writer.write(await read(transfer, buffer));
        continue;
      }
      this.#copies += 1;
      try {
        await copyOverlapped(transfer, pair.bytes);
      } finally {
        this.#copies -= 1;
        pair.release();
      }
    }
  }
}

async function openFile(body: FileBody): Promise<FileHandle> {
  try {
    return await open(body.path);
  } catch (error) {
    const code = errorCode(error) === "ENOENT" ? "corrupt" : "io";
    throw new IoError(code, `cannot open a blob file: ${errorMessage(error)}`, error);
  }
}

/** Leaves the last byte to an ordinary write, or the client could leave before its bytes are counted. */
async function sendUncopied(transfer: Transfer, sender: FileSender): Promise<void> {
  const { body, buffer, file, writer } = transfer;
  while (transfer.position < body.end && sender.isUsable) {
    await writer.write(await read(transfer, buffer));
    transfer.position += await sender.send(file.fd, transfer.position, body.end - 1);
  }
}

/** Returns the encrypted bytes that node:tls holds for the response, or NaN if that is unknown. */
function encryptedBytes({ socket }: ServerResponse): number {
  if (socket === null || !("encrypted" in socket)) return Number.NaN;
  const { _handle: handle } = socket as { _handle?: { writeQueueSize?: number } | null };
  return handle?.writeQueueSize ?? Number.NaN;
}

/** Fills one half of `memory` while the other is sent. */
async function copyOverlapped(transfer: Transfer, memory: Buffer): Promise<void> {
  let [into, other] = [memory.subarray(0, memory.length / 2), memory.subarray(memory.length / 2)];
  let sent = Promise.resolve();
  try {
    while (transfer.position < transfer.body.end) {
      const part = await read(transfer, into);
      await sent;
      sent = transfer.writer.write(part);
      // This prevents an unhandled rejection during the next read.
      sent.catch(() => undefined);
      [into, other] = [other, into];
    }
  } finally {
    // Even after a failed read, the memory is in use until the write ends.
    await sent.catch(() => undefined);
  }
  await sent;
}

async function read(transfer: Transfer, into: Buffer): Promise<Buffer> {
  const { body, file, position } = transfer;
  const left = body.end - position;
  const { bytesRead } = await file.read(into, 0, Math.min(into.length, left), position);
  if (bytesRead === 0)
    throw new IoError("corrupt", `${body.path} is truncated: ${left} bytes are missing`);
  transfer.position += bytesRead;
  return into.subarray(0, bytesRead);
}
