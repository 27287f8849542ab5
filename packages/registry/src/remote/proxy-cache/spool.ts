// A blob that is being downloaded, as a file that any number of clients read at their own pace. Each
// reader holds one buffer, and none can delay the download. The last byte is withheld until the digest
// is verified, so no client receives a complete blob with wrong content.

import { open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Env, IoError } from "@sampan/env";
import type { MemoryBudget } from "@sampan/env/memory";
import type { ByteRange } from "@sampan/oci/model";
import type { BlobStore, BlobUpload } from "../../base/index.ts";

const usualReadBytes = 256 * 1024;
/** The download pauses while this much waits to be written. */
const queuedBytesMax = 1024 * 1024;
/** A blob up to this size, such as most configs, needs no temporary file. */
const inMemoryBytesMax = 16 * 1024;

/** The part of a FileHandle that a spool uses. */
interface SpoolFile {
  writeFile(bytes: Uint8Array): Promise<void>;
  read(into: Buffer, at: number, count: number, position: number): Promise<{ bytesRead: number }>;
  close(): Promise<void>;
}

function createMemoryFile(bytesMax: number): SpoolFile {
  const content = Buffer.alloc(bytesMax);
  let length = 0;
  return {
    async writeFile(bytes) {
      length += Buffer.from(bytes).copy(content, length);
    },
    read: async (into, at, count, position) => ({
      bytesRead: content.copy(into, at, position, position + count),
    }),
    close: async () => {},
  };
}

export class Spool {
  /** The size of the whole blob. */
  readonly bytes: number;
  readonly #file: SpoolFile;
  /** Null if the blob is not being stored. */
  readonly #upload: BlobUpload | null;
  /** True if the file is a temporary copy, and false if it is the upload's own file. */
  readonly #isCopy: boolean;
  #written = 0;
  #state: "downloading" | "verified" | "failed" = "downloading";
  #waiting: (() => void)[] = [];
  #users = 1;

  private constructor(file: SpoolFile, upload: BlobUpload | null, bytes: number, isCopy: boolean) {
    this.bytes = bytes;
    this.#file = file;
    this.#upload = upload;
    this.#isCopy = isCopy;
  }

  /** Uses a temporary file if there is no upload, or if it cannot be read yet, as in an object store. */
  static async open(
    env: Env,
    blobs: BlobStore,
    { upload, bytes }: { readonly upload: BlobUpload | null; readonly bytes: number },
  ): Promise<Spool> {
    const body = upload && blobs.body(upload.location, { start: 0, end: 0 });
    if (body?.type === "file") return new Spool(await open(body.path), upload, bytes, false);
    if (bytes <= inMemoryBytesMax) return new Spool(createMemoryFile(bytes), upload, bytes, true);
    const path = join(tmpdir(), `sampan-proxy-${env.random.uuid()}`);
    const file = await open(path, "wx+", 0o600);
    // The open handle keeps the content, and a crash leaves nothing behind.
    await unlink(path);
    return new Spool(file, upload, bytes, true);
  }

  /**
   * Appends the chunks to the upload and makes them readable. Chunks that arrive during a write are
   * written together, because a write for each one would limit the download's speed.
   */
  async fill(chunks: AsyncIterable<Uint8Array>, budget: MemoryBudget): Promise<void> {
    const queue: Uint8Array[] = [];
    let queuedBytes = 0;
    let isWriting = false;
    let writing: Promise<void> = Promise.resolve();
    const drain = async (): Promise<void> => {
      while (queue.length > 0) {
        queuedBytes = 0;
        await this.#write(Buffer.concat(queue.splice(0)));
      }
      // After a failure this stays true, so nothing more is written and the next wait throws.
      isWriting = false;
    };
    // One queue fills while another is written.
    const grant = budget.tryTake(Math.min(this.bytes, 2 * queuedBytesMax));
    try {
      for await (const chunk of chunks) {
        queue.push(chunk);
        queuedBytes += chunk.length;
        if (!isWriting) {
          isWriting = true;
          writing = drain();
          writing.catch(() => {});
        }
        if (grant === null || queuedBytes >= queuedBytesMax) await writing;
      }
    } finally {
      await writing.finally(() => grant?.release());
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await this.#upload?.append(bytes);
    if (this.#isCopy) await this.#file.writeFile(bytes);
    this.#written += bytes.length;
    this.#wake();
  }

  finish(state: "verified" | "failed"): void {
    this.#state = state;
    this.#wake();
  }

  /** Ends the downloader's use of the file. It is closed when the last reader has finished too. */
  async release(): Promise<void> {
    this.#users -= 1;
    if (this.#users === 0) await this.#file.close();
  }

  get isClosed(): boolean {
    return this.#users === 0;
  }

  /** Must first be iterated before `release`. Throws if the download fails. */
  async *read({ start, end }: ByteRange, chunkBytes?: () => number): AsyncGenerator<Uint8Array> {
    if (this.isClosed) throw new IoError("unavailable", "the download is no longer available");
    this.#users += 1;
    try {
      for (let position = start; position < end;) {
        if (this.#state === "failed") {
          throw new IoError("interrupted", "the download from the upstream registry failed");
        }
        const readable = this.#state === "verified" ? end : Math.min(this.#written, this.bytes - 1);
        const count = Math.min(
          Math.min(readable, end) - position,
          chunkBytes?.() ?? usualReadBytes,
        );
        if (count <= 0) {
          await new Promise<void>((resolve) => this.#waiting.push(resolve));
          continue;
        }
        const buffer = Buffer.allocUnsafe(count);
        const { bytesRead } = await this.#file.read(buffer, 0, count, position);
        if (bytesRead === 0) throw new IoError("corrupt", "the downloaded file is truncated");
        position += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await this.release();
    }
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
