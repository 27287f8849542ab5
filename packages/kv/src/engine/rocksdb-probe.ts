// Tests how a disk reads. A read through RocksDB cannot show that, because it may come from the block
// cache or the page cache.

import { constants, type FileHandle, open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { errorCode, type Random } from "@sampan/env";

/** A request reads several blocks one after another, so the probe does too. */
const readsPerProbe = 16;
const readBytes = 64 * 1024;
const pageBytes = 4096;
/** The address of a buffer is a multiple of this. */
const allocationBytes = 8;

export class ReadProbe {
  readonly #random: Random;
  readonly #directory: string;
  #memory: Buffer | null = null;
  #alignedAt = 0;
  #isDirect = true;

  constructor(random: Random, directory: string) {
    this.#random = random;
    this.#directory = directory;
  }

  /** Reads random parts of the SST files, and returns the number of bytes. Run one at a time. */
  async run(): Promise<number> {
    const names = (await readdir(this.#directory)).filter((name) => name.endsWith(".sst"));
    let bytes = 0;
    for (let reads = 0; reads < readsPerProbe && names.length > 0; reads += 1) {
      const name = names[this.#random.int(names.length)] as string;
      try {
        bytes += await this.#readPartOf(join(this.#directory, name));
      } catch (error) {
        // Some file systems have no direct IO, and a compaction may have removed the file.
        if (errorCode(error) === "EINVAL" && this.#isDirect) this.#isDirect = false;
        else if (errorCode(error) !== "ENOENT") throw error;
      }
    }
    return bytes;
  }

  async #readPartOf(path: string): Promise<number> {
    const file = await open(path, constants.O_RDONLY | (this.#isDirect ? constants.O_DIRECT : 0));
    try {
      const parts = Math.max(1, Math.floor((await file.stat()).size / readBytes));
      return await this.#readAligned(file, this.#random.int(parts) * readBytes);
    } finally {
      await file.close();
    }
  }

  /** Direct IO needs aligned memory. Node.js hides addresses, so this tries offsets until one fits. */
  async #readAligned(file: FileHandle, position: number): Promise<number> {
    this.#memory ??= Buffer.alloc(readBytes + pageBytes);
    for (; ; this.#alignedAt += allocationBytes) {
      try {
        return (await file.read(this.#memory, this.#alignedAt, readBytes, position)).bytesRead;
      } catch (error) {
        if (errorCode(error) !== "EINVAL" || this.#alignedAt === pageBytes) throw error;
      }
    }
  }
}
