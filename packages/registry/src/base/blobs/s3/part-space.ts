// The space in which uploads collect their parts: blocks of memory, and temporary files.

import { type FileHandle, open, statfs, unlink } from "node:fs/promises";
import { join } from "node:path";
import { type Counter, type Env, errorMessage } from "@sampan/env";
import { type MemoryBudget, memoryBudget } from "@sampan/env/memory";

export const blockBytes = 256 * 1024;
/** A disk with less free space gets no more files, because the metadata store may be on it. */
const freeBytesMin = 1024 * 1024 * 1024;
/** The `statfs` types of tmpfs and ramfs, whose files count against the memory limit. */
const memoryFilesystems = [0x01021994, 0x858458f6];

export class PartSpace {
  readonly budget: MemoryBudget;
  readonly #env: Env;
  readonly #directories: readonly string[];
  readonly #spilled: Counter;
  /** Allocating fresh memory would cost a third of a push. */
  readonly #idleBlocks: Buffer[] = [];
  /** The size that the open files may reach. */
  #promisedBytes = 0;

  constructor(env: Env, directories: readonly string[]) {
    this.budget = memoryBudget(env);
    this.#env = env;
    this.#directories = directories;
    this.#spilled = env.metrics.counter("sampan_registry_s3_spilled_parts_total", {
      help: "Parts of uploads to S3 that went through a temporary file for lack of memory.",
    });
  }

  /** The caller must have taken its size from the budget. */
  takeBlock(): Buffer {
    return this.#idleBlocks.pop() ?? Buffer.allocUnsafeSlow(blockBytes);
  }

  /** The block must not be read or written afterwards. */
  giveBlock(block: Buffer): void {
    if (this.#idleBlocks.length * blockBytes < this.budget.idleBytesMax)
      this.#idleBlocks.push(block);
  }

  /** Opens a file without a name, so that a crash leaves no data. Returns null if no disk has room. */
  async openFile(bytes: number): Promise<PartFile | null> {
    this.#promisedBytes += bytes;
    for (const directory of this.#directories) {
      const handle = await this.#openIn(directory);
      if (handle === null) continue;
      this.#spilled.add(1);
      const close = async (): Promise<void> => {
        this.#promisedBytes -= bytes;
        // The content is no longer needed, so a late write error does not matter.
        await handle.close().catch(() => undefined);
      };
      return { handle, close };
    }
    this.#promisedBytes -= bytes;
    return null;
  }

  async #openIn(directory: string): Promise<FileHandle | null> {
    let handle: FileHandle | undefined;
    try {
      const { type, bavail, bsize } = await statfs(directory);
      if (memoryFilesystems.includes(type)) return null;
      if (bavail * bsize - this.#promisedBytes < freeBytesMin) return null;
      const path = join(directory, `sampan-part-${this.#env.random.uuid()}`);
      handle = await open(path, "wx+", 0o600);
      await unlink(path);
      return handle;
    } catch (error) {
      this.#env.log.debug("cannot create a temporary file", {
        directory,
        error: errorMessage(error),
      });
      await handle?.close();
      return null;
    }
  }
}

export interface PartFile {
  readonly handle: FileHandle;
  /** Call it once. It never rejects. */
  close(): Promise<void>;
}
