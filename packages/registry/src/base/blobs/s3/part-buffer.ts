// Collects the bytes of one part. A client decides how long that takes, so a part uses only memory that
// the budget can spare, and continues in a temporary file. Without a usable disk, it waits for the memory
// of its whole rest at once: parts that waited block by block could all be stuck half full.

import { assert, errorMessage, IoError } from "@sampan/env";
import type { MemoryGrant } from "@sampan/env/memory";
import type { ChunkedBody } from "@sampan/oci/objects";
import { uploadConflict } from "../blobs.ts";
import { blockBytes, type PartFile, type PartSpace } from "./part-space.ts";

/** Every upload may be reading its file, so a read is small. */
const readBytes = 64 * 1024;

export class PartBuffer implements ChunkedBody {
  byteLength = 0;
  readonly #space: PartSpace;
  readonly #blocks: Buffer[] = [];
  readonly #grants: MemoryGrant[] = [];
  #hasWholeGrant = false;
  /** Holds the bytes that follow the blocks. */
  #file: PartFile | null = null;
  #isReleased = false;

  constructor(space: PartSpace) {
    this.#space = space;
  }

  /** Copies from the start of `chunk` until the buffer holds `bytesMax`. Returns the bytes copied. */
  async add(chunk: Uint8Array, bytesMax: number): Promise<number> {
    const count = Math.min(chunk.byteLength, bytesMax - this.byteLength);
    assert(count >= 0, "a part does not grow beyond its size");
    for (let from = 0; from < count;) {
      const offset = this.byteLength % blockBytes;
      if (this.#file === null && offset === 0) await this.#grow(bytesMax - this.byteLength);
      this.#checkHeld();
      const file = this.#file;
      const end = file === null ? Math.min(count, from + blockBytes - offset) : count;
      const bytes = chunk.subarray(from, end);
      if (file === null) this.#blocks.at(-1)?.set(bytes, offset);
      else await file.handle.appendFile(bytes).catch(failFile);
      this.byteLength += bytes.byteLength;
      from = end;
    }
    return count;
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < this.byteLength;) {
      this.#checkHeld();
      const block = this.#blocks[at / blockBytes];
      const chunk = block?.subarray(0, this.byteLength - at) ?? (await this.#readFile(at));
      at += chunk.byteLength;
      yield chunk;
    }
  }

  /** Like `release`, after the part was sent. A failed request, however, may still read its blocks. */
  recycle(): void {
    for (const block of this.#blocks) this.#space.giveBlock(block);
    this.release();
  }

  /** Frees the memory and the file. It may be called at any time, and again. */
  release(): void {
    this.#isReleased = true;
    this.#blocks.length = 0;
    for (const grant of this.#grants.splice(0)) grant.release();
    void this.#file?.close();
    this.#file = null;
  }

  async #grow(restBytes: number): Promise<void> {
    const { budget } = this.#space;
    if (!this.#hasWholeGrant) {
      let grant = budget.tryTake(blockBytes);
      if (grant === null) {
        this.#file = await this.#space.openFile(restBytes);
        if (this.#file !== null) return;
        if (restBytes > budget.aloneBytesMax) throw budget.refuse();
        grant = await budget.take("part", restBytes);
        this.#hasWholeGrant = true;
      }
      this.#grants.push(grant);
    }
    this.#blocks.push(this.#space.takeBlock());
  }

  async #readFile(at: number): Promise<Buffer> {
    assert(this.#file !== null, "the bytes after the blocks are in the file");
    const buffer = Buffer.allocUnsafe(Math.min(readBytes, this.byteLength - at));
    const position = at - this.#blocks.length * blockBytes;
    const { bytesRead } = await this.#file.handle.read({ buffer, position }).catch(failFile);
    return bytesRead > 0 ? buffer.subarray(0, bytesRead) : failFile("it is truncated");
  }

  #checkHeld(): void {
    if (!this.#isReleased) return;
    // A call that was waiting during the release has taken something since.
    this.release();
    throw new IoError(uploadConflict, "the upload was closed or deleted");
  }
}

/** The acknowledged bytes are in S3, so the client may retry. */
function failFile(error: unknown): never {
  const message = `cannot use the temporary file of a part: ${errorMessage(error)}`;
  throw new IoError("unavailable", message, error);
}
