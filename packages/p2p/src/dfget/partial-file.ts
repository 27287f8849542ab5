// An unfinished download of one version of a file, with the record of the ranges that it holds.
//
// Crash safety. The data is synced before the record lists it, and the record is replaced by a
// rename. A kill or a power failure therefore loses only what arrived after the last checkpoint.
// Both files are named after the version, so even two processes that cannot see each other's lock
// never write different content to one file.

import { constants } from "node:fs";
import {
  copyFile,
  type FileHandle,
  open,
  readFile,
  rename,
  rm,
  stat,
  writeFile,
} from "node:fs/promises";
import { join } from "node:path";
import { IoError } from "@sampan/env";
import { DirectWriter } from "./direct-writer.ts";
import { contentOf, publish } from "./output.ts";
import { addSpan, type Span } from "./ranges.ts";
import { clearStaging } from "./staging.ts";

/**
 * A copy by the kernel fills the page cache, and can be neither interrupted nor resumed. A larger file
 * is cloned, or else written with direct I/O.
 */
export const kernelCopyBytesMax = 512 * 1024 * 1024;
const copyBufferBytes = 8 * 1024 * 1024;

export class PartialFile {
  readonly #base: string;
  readonly #handle: FileHandle;
  #direct: DirectWriter | null = null;
  #done: readonly Span[];

  private constructor(base: string, handle: FileHandle, done: readonly Span[]) {
    this.#base = base;
    this.#handle = handle;
    this.#done = done;
  }

  /** Opens the download with this key, and deletes those of other versions and URLs. */
  static async open(directory: string, key: string): Promise<PartialFile> {
    await clearStaging(directory, key);
    const base = join(directory, key);
    const found = await stat(`${base}.data`).catch(() => null);
    // A second name means that a kill came just after the file was published.
    const done = found?.nlink === 1 ? await readRecord(`${base}.done`, found.size) : [];
    if (done.length === 0) {
      for (const suffix of ["done", "data"]) await rm(`${base}.${suffix}`, { force: true });
    }
    const handle = await open(`${base}.data`, constants.O_RDWR | constants.O_CREAT);
    return new PartialFile(base, handle, done);
  }

  /** The ranges that have been written, in order. */
  get done(): readonly Span[] {
    return this.#done;
  }

  /** Returns the buffer through which to copy a local file of this size. */
  async copyBuffer(bytes: number): Promise<Uint8Array> {
    if (bytes > kernelCopyBytesMax) {
      this.#direct ??= await DirectWriter.open(this.#handle, copyBufferBytes);
    }
    return this.#direct?.buffer ?? Buffer.allocUnsafe(Math.min(bytes, copyBufferBytes));
  }

  async write(position: number, chunk: Uint8Array): Promise<void> {
    let at = (await this.#direct?.write(position, chunk)) ?? 0;
    while (at < chunk.length) {
      at += (await this.#handle.write(chunk, at, chunk.length - at, position + at)).bytesWritten;
    }
    if (chunk.length > 0) this.add([position, position + chunk.length]);
  }

  add(span: Span): void {
    this.#done = addSpan(this.#done, span);
  }

  /** Lets the kernel clone or copy a whole file into this empty one. Returns false if it cannot. */
  async clone(source: FileHandle, bytes: number): Promise<boolean> {
    // The owner of a hard link may have appended to it.
    if ((await source.stat()).size !== bytes) return false;
    const how = bytes > kernelCopyBytesMax ? "COPYFILE_FICLONE_FORCE" : "COPYFILE_FICLONE";
    return await this.#copyFrom(source, how);
  }

  /** Returns true if the filesystem can clone the source into this empty file, which it leaves empty. */
  async canClone(source: FileHandle): Promise<boolean> {
    const isCloned = await this.#copyFrom(source, "COPYFILE_FICLONE_FORCE");
    await this.#handle.truncate(0);
    return isCloned;
  }

  async #copyFrom(source: FileHandle, how: "COPYFILE_FICLONE" | "COPYFILE_FICLONE_FORCE") {
    const { mode, uid, gid } = await this.#handle.stat();
    try {
      await copyFile(
        `/proc/self/fd/${source.fd}`,
        `/proc/self/fd/${this.#handle.fd}`,
        constants[how],
      );
      return true;
    } catch {
      return false;
    } finally {
      // The copy takes the mode of its source, and with a newer libuv also its owner and times.
      const copied = await this.#handle.stat();
      if (copied.uid !== uid || copied.gid !== gid) await this.#handle.chown(uid, gid);
      // Some filesystems refuse these.
      await this.#handle.utimes(copied.ctime, copied.ctime).catch(() => {});
      await this.#handle.chmod(mode).catch(() => {});
    }
  }

  /** Records the progress durably. Calls must not overlap. */
  async checkpoint(): Promise<void> {
    const done = this.#done;
    if (done.length === 0) return;
    await this.#handle.datasync();
    await writeFile(`${this.#base}.next`, JSON.stringify(done));
    await rename(`${this.#base}.next`, `${this.#base}.done`);
  }

  content(signal: AbortSignal): AsyncIterable<Uint8Array> {
    return contentOf(this.#handle, signal);
  }

  async publish(output: string, overwrite: boolean): Promise<void> {
    await this.#handle.sync();
    const named = await stat(`${this.#base}.data`).catch(() => null);
    if (named?.ino !== (await this.#handle.stat()).ino) {
      throw new IoError("busy", `another process removed the unfinished download of ${output}`);
    }
    await publish(`${this.#base}.data`, output, overwrite);
  }

  /** With `keep`, a later download can resume from the last checkpoint. */
  async close(keep: boolean): Promise<void> {
    await this.#direct?.close();
    await this.#handle.close();
    for (const suffix of keep ? ["next"] : ["done", "next", "data"]) {
      await rm(`${this.#base}.${suffix}`, { force: true });
    }
  }
}

/** A missing or damaged record, or one that lists more than the data file holds, lists nothing. */
async function readRecord(path: string, dataBytes: number): Promise<readonly Span[]> {
  let spans: Span[];
  try {
    spans = JSON.parse(await readFile(path, "utf8")).map(([start, end]: Span) => [start, end]);
  } catch {
    return [];
  }
  const bounds = spans.flat();
  const isValid = bounds.every(
    (bound, index) =>
      Number.isSafeInteger(bound) && bound > (bounds[index - 1] ?? -1) && bound <= dataBytes,
  );
  return isValid ? spans : [];
}
