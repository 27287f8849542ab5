// Writes a large output with direct I/O. The agent's copy is in the page cache already. A second copy
// there would evict the pieces that peers are reading, and count against a container's memory limit.

import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { errorCode } from "@sampan/env";

/** Node's types lack WebAssembly, whose memory is the only kind that starts at a page boundary. */
declare const WebAssembly: {
  Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer };
};

/** A page of WebAssembly, and a multiple of every block size. */
const alignmentBytes = 64 * 1024;

export class DirectWriter {
  /** Only chunks at the start of this buffer can be written. */
  readonly buffer: Uint8Array;
  readonly #handle: FileHandle;

  private constructor(buffer: Uint8Array, handle: FileHandle) {
    this.buffer = buffer;
    this.#handle = handle;
  }

  /** Returns null if the filesystem has no direct I/O, or the address space is limited. */
  static async open(file: FileHandle, bufferBytes: number): Promise<DirectWriter | null> {
    try {
      const { buffer } = new WebAssembly.Memory({ initial: bufferBytes / alignmentBytes });
      const flags = constants.O_WRONLY | constants.O_DIRECT;
      return new DirectWriter(
        new Uint8Array(buffer),
        await open(`/proc/self/fd/${file.fd}`, flags),
      );
    } catch {
      return null;
    }
  }

  /** Returns the number of bytes written. The caller writes the rest through the page cache. */
  async write(position: number, chunk: Uint8Array): Promise<number> {
    const bytes = chunk.length - (chunk.length % alignmentBytes);
    const isAligned = chunk.buffer === this.buffer.buffer && position % alignmentBytes === 0;
    if (!isAligned || bytes === 0) return 0;
    try {
      return (await this.#handle.write(chunk, 0, bytes, position)).bytesWritten;
    } catch (error) {
      // Some filesystems reject direct I/O only at the first write.
      if (errorCode(error) === "EINVAL") return 0;
      throw error;
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
