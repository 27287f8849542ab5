// Writes the many files of one download that need no resuming. All files of a directory share one staging
// directory, one lock and one sync of the directory, which would otherwise cost more than the files.
//
// Crash safety. A file is synced before it gets its name, so an output is complete or absent. The names
// are durable once `close` has returned. The next download into the directory removes what a kill has left.

import { lstat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorCode } from "@sampan/env";
import { syncDirectory } from "@sampan/env/files";
import { checkFolder, type NewFile, writeOutput } from "./output.ts";
import { type AcquireLock, clearStaging, openStaging, type Staging } from "./staging.ts";

export const sharedStagingName = ".dfget-files";

interface Folder {
  /** Null if another process has the lock. */
  readonly staging: Promise<Staging | null>;
  writers: number;
}

export class TreeWriter {
  readonly #acquireLock: AcquireLock;
  readonly #folders = new Map<string, Folder>();
  /** A directory must be released before it is locked again. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(acquireLock: AcquireLock) {
    this.#acquireLock = acquireLock;
  }

  /** Throws like `writeOutput` and `openStaging`. */
  async write(file: NewFile): Promise<void> {
    const folder = this.#enter(dirname(file.output));
    try {
      const shared = await folder.staging;
      if (shared !== null) return await writeOutput(shared.path, file);
      const own = await openStaging(file.output, this.#acquireLock);
      await writeOutput(own.path, file).finally(own.close);
    } finally {
      folder.writers--;
    }
  }

  /** Removes what a killed download has left in the directories of these paths below `root`. */
  async tidy(root: string, paths: readonly string[]): Promise<void> {
    for (const parent of new Set(paths.map(dirname))) {
      const directory = join(root, parent);
      try {
        checkFolder(root, parent);
        await lstat(join(directory, sharedStagingName));
      } catch {
        // Either nothing is left, or the download of each file reports the error.
        continue;
      }
      const folder = this.#enter(directory);
      await folder.staging.catch(() => null);
      folder.writers--;
    }
  }

  /** Call it after the last write has ended. */
  async close(): Promise<void> {
    this.#closeIdle();
    await Promise.all(this.#closing.values());
  }

  #enter(directory: string): Folder {
    const folder = this.#folders.getOrInsertComputed(directory, () => {
      // Files come in the order of their paths, so an idle directory is seldom needed again.
      this.#closeIdle();
      return { staging: this.#open(directory), writers: 0 };
    });
    folder.writers++;
    return folder;
  }

  async #open(directory: string): Promise<Staging | null> {
    await this.#closing.get(directory);
    try {
      const staging = await openStaging(
        directory,
        this.#acquireLock,
        join(directory, sharedStagingName),
      );
      await clearStaging(staging.path, null);
      return staging;
    } catch (error) {
      // Another user's download may own the directory.
      if (["busy", "output", "EACCES", "EEXIST"].includes(errorCode(error) ?? "")) return null;
      throw error;
    }
  }

  #closeIdle(): void {
    for (const [directory, { staging, writers }] of this.#folders) {
      if (writers > 0) continue;
      this.#folders.delete(directory);
      const closing: Promise<void> = staging
        .then((opened) => opened?.close())
        .then(() => syncDirectory(directory))
        // Some filesystems cannot sync a directory, and the writers have reported any other error.
        .catch(() => {})
        .then(() => {
          if (this.#closing.get(directory) === closing) this.#closing.delete(directory);
        });
      this.#closing.set(directory, closing);
    }
  }
}
