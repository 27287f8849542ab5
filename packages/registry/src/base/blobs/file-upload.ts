// One upload to a file. The first `pageCacheBytes` go through the page cache, where the pulls that
// follow a push find them. The rest is written with `O_DIRECT`, so that one huge blob does not evict
// all others. Hot path.

import { assert, errorCode, IoError } from "@sampan/env";
import { type BlobLocation, type BlobUpload, uploadConflict } from "./blobs.ts";
import { explained, ioError } from "./file-errors.ts";

/** A background write-back starts after this many bytes were appended through the page cache. */
export const writeBackBytes = 64 * 1024 * 1024;
/**
 * Concurrent write-backs across all uploads. Each occupies a libuv thread, which reads also need.
 */
const writeBacksMax = 2;

/**
 * `O_DIRECT` requires the position, length and buffer to be aligned to the device's block size: 512
 * bytes or, as assumed here, a page (open(2)). Unaligned data goes through the page cache.
 */
export const directAlignment = 4096;
/**
 * Concurrent direct writes across all uploads. Each occupies a libuv thread until the disk is done.
 * Further writes go through the page cache.
 */
const directWritesMax = 6;
/** Each direct write is one disk command, which is not worthwhile below this size. */
const directBytesMin = 64 * 1024;

const cannotWriteDirectly = ["EINVAL", "EOPNOTSUPP", "ENOTSUP"];

/** The subset of `FileHandle` that an upload uses. */
export interface WrittenFile {
  /** May write less than `length`, as write(2) may. */
  write(
    from: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ readonly bytesWritten: number }>;
  datasync(): Promise<void>;
  close(): Promise<void>;
}

export interface FileUploadDeps {
  readonly location: BlobLocation;
  /** Open for writing, through the page cache. */
  readonly file: WrittenFile;
  /** Opens the same file with `O_DIRECT`. */
  readonly openDirect: () => Promise<WrittenFile>;
  readonly bytes: number;
  readonly pageCacheBytes: number;
  readonly writeBacks: { running: number };
  readonly directWrites: { running: number };
  readonly syncNames: (location: BlobLocation) => Promise<void>;
  /** Returns the file's state now, including what other processes did to it. */
  readonly inspect: () => Promise<{ readonly bytes: number; readonly isSealed: boolean }>;
  /** Marks the file as committed, so that no writer appends to it any more. It follows an `inspect`. */
  readonly seal: () => Promise<void>;
}

export class FileUpload implements BlobUpload {
  readonly location: BlobLocation;
  bytes: number;
  readonly #deps: FileUploadDeps;
  readonly #file: WrittenFile;
  /**
   * The same file opened with `O_DIRECT`: null until it is needed, false if that is unsupported.
   */
  #direct: WrittenFile | null | false = null;
  /** Bytes written through the page cache since the last write-back started. */
  #cachedBytes: number;
  #writeBack: Promise<void> | null = null;
  /** Linux reports a failed write-back only once, so the error is stored for the commit. */
  #failure: IoError | null = null;
  #busy = false;
  /** The operation in progress. It never rejects. */
  #work: Promise<void> = Promise.resolve();
  #closed = false;

  constructor(deps: FileUploadDeps) {
    this.location = deps.location;
    this.bytes = deps.bytes;
    // A resumed upload goes on counting, so that small chunks also start write-backs.
    this.#cachedBytes = deps.bytes % writeBackBytes;
    this.#deps = deps;
    this.#file = deps.file;
  }

  append(chunk: Uint8Array): Promise<void> {
    return this.#alone("append", async () => {
      if (chunk.byteLength === 0) return;
      const { isSealed } = await this.#checkLength();
      if (isSealed) throw new IoError(uploadConflict, `blob ${this.location} is already committed`);
      const direct = await this.#writeDirect(chunk);
      if (direct < chunk.byteLength) await this.#writeCached(chunk, direct);
      this.bytes += chunk.byteLength;
      this.#startWriteBack();
    });
  }

  commit(): Promise<void> {
    return this.#alone("commit", async () => {
      try {
        await this.#writeBack;
        if (this.#failure !== null) throw this.#failure;
        // The first check keeps an outdated writer from sealing the upload of another. The second
        // catches an append that came just before the seal.
        await this.#checkLength();
        await this.#deps.seal();
        await this.#checkLength();
        // Direct writes need the sync too: the disk may have cached them, and the file's length and
        // extents are not durable yet.
        await this.#file.datasync();
        await this.#deps.syncNames(this.location);
      } finally {
        await this.#release();
      }
    });
  }

  /** Waits for an append in progress, which may be about to open the direct file. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#work;
    if (this.#failure === null && this.bytes > this.#deps.bytes) {
      await this.#checkLength().catch((error: unknown) => this.#fail("close", error));
    }
    await this.#release();
    if (this.#failure !== null) throw this.#failure;
  }

  /** The file only grows, so an unexpected length means that another writer has appended. */
  async #checkLength(): Promise<{ readonly isSealed: boolean }> {
    const state = await this.#deps.inspect();
    if (state.bytes === this.bytes) return state;
    throw new IoError(uploadConflict, `another writer has appended to blob ${this.location}`);
  }

  async #alone(verb: string, body: () => Promise<void>): Promise<void> {
    this.#enter();
    const work = body()
      .catch((error: unknown) => {
        throw this.#fail(verb, error);
      })
      .finally(() => {
        this.#busy = false;
      });
    this.#work = work.catch(() => undefined);
    await work;
  }

  async #release(): Promise<void> {
    this.#closed = true;
    await this.#writeBack;
    await explained(`close blob ${this.location}`, async () => {
      try {
        if (this.#direct !== null && this.#direct !== false) await this.#direct.close();
      } finally {
        await this.#file.close();
      }
    });
  }

  #enter(): void {
    assert(!this.#busy, "an upload has one writer at a time");
    if (this.#closed) throw new IoError("closed", `blob ${this.location} is closed`);
    if (this.#failure !== null) throw this.#failure;
    this.#busy = true;
  }

  #fail(verb: string, error: unknown): IoError {
    this.#failure ??= ioError(`${verb} blob ${this.location}`, error);
    return this.#failure;
  }

  /** Returns how many leading bytes of `chunk` were written with `O_DIRECT`. */
  async #writeDirect(chunk: Uint8Array): Promise<number> {
    const end = chunk.byteLength - (chunk.byteLength % directAlignment);
    if (this.bytes < this.#deps.pageCacheBytes || this.bytes % directAlignment !== 0) return 0;
    const { directWrites } = this.#deps;
    if (end < directBytesMin || this.#direct === false) return 0;
    if (directWrites.running >= directWritesMax) return 0;
    let written = 0;
    directWrites.running += 1;
    try {
      this.#direct ??= await this.#deps.openDirect();
      while (written < end) {
        const at = this.bytes + written;
        const result = await this.#direct.write(chunk, written, end - written, at);
        written += atLeastOne(result.bytesWritten);
        // A short write that ends within a page: the rest goes through the cache.
        if (result.bytesWritten % directAlignment !== 0) break;
      }
    } catch (error) {
      // The filesystem does not support direct writes, or not from this buffer. Nothing was
      // written.
      if (!cannotWriteDirectly.includes(errorCode(error) ?? "")) throw error;
      await this.#giveUpDirect();
    } finally {
      directWrites.running -= 1;
    }
    return written;
  }

  async #giveUpDirect(): Promise<void> {
    const file = this.#direct;
    this.#direct = false;
    if (file !== null && file !== false) await file.close();
  }

  async #writeCached(chunk: Uint8Array, from: number): Promise<void> {
    for (let written = from; written < chunk.byteLength;) {
      const length = chunk.byteLength - written;
      const result = await this.#file.write(chunk, written, length, this.bytes + written);
      written += atLeastOne(result.bytesWritten);
    }
    this.#cachedBytes += chunk.byteLength - from;
  }

  /** Starts syncing the appended bytes in the background, so that `commit` is fast. */
  #startWriteBack(): void {
    const { writeBacks } = this.#deps;
    if (this.#cachedBytes < writeBackBytes) return;
    if (this.#writeBack !== null || writeBacks.running >= writeBacksMax) return;
    this.#cachedBytes = 0;
    writeBacks.running += 1;
    this.#writeBack = this.#file
      .datasync()
      .catch((error: unknown) => {
        this.#fail("write back", error);
      })
      .finally(() => {
        writeBacks.running -= 1;
        this.#writeBack = null;
      });
  }
}

/** A write of zero bytes without an error would otherwise be retried forever. */
function atLeastOne(bytesWritten: number): number {
  if (bytesWritten === 0) throw new IoError("io", "the filesystem accepted 0 bytes");
  return bytesWritten;
}
