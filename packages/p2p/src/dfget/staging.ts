// The hidden directory beside an output file that holds its unfinished download.
//
//   .NAME.dfget/
//     lock        names the process that is downloading
//     KEY.data    the content; KEY identifies the URL and its version (partial-file.ts)
//     KEY.done    the ranges of KEY.data that are on disk
//     HASH.inbox/ briefly holds a link to the file in the agent's cache (hand-over.ts)
//
// It is on the output's filesystem, so the finished file gets its name in one atomic step.

import { hash } from "node:crypto";
import { lstat, mkdir, readdir, rm, rmdir, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { errorCode, IoError, type Result } from "@sampan/env";

/** Takes a lock that ends with the process. The error describes the holder. */
export type AcquireLock = (path: string) => Promise<Result<{ release(): Promise<void> }, string>>;

export interface Staging {
  readonly path: string;
  /** Releases the lock, and removes the directory if nothing is left to resume. */
  close(): Promise<void>;
}

/** Leaves room for the prefix and suffix within the usual limit of 255 bytes. */
const nameBytesMax = 200;
const openTriesMax = 3;
const stickyBit = 0o1000;

export function stagingPath(output: string): string {
  const name = basename(output);
  const fits = Buffer.byteLength(name) <= nameBytesMax;
  const short = fits ? name : hash("sha256", name, "hex");
  return join(dirname(output), `.${short}.dfget`);
}

/** Throws IoError `busy` if another process is downloading to the same output. */
export async function openStaging(
  output: string,
  acquireLock: AcquireLock,
  path: string = stagingPath(output),
): Promise<Staging> {
  // The removal fails, as it should, while the directory holds a download or another's lock.
  const removeIfEmpty = () => rmdir(path).catch(() => {});
  for (let tries = 1; ; tries++) {
    try {
      // The directories of the output follow the umask, as those of `mkdir -p` do.
      await mkdir(dirname(path), { recursive: true }).catch((error: unknown) => {
        // A file is in the way, which the next call reports as ENOTDIR.
        if (errorCode(error) !== "EEXIST") throw error;
      });
      await mkdir(path, { mode: 0o700, recursive: true });
      await checkOwner(path);
      const lock = await acquireLock(join(path, "lock"));
      if (!lock.ok) {
        const remedy = "wait for it, or choose another output";
        throw new IoError("busy", `${lock.error} is already downloading to ${output}; ${remedy}`);
      }
      return { path, close: () => lock.value.release().then(removeIfEmpty) };
    } catch (error) {
      // A process that has just finished may have removed the directory.
      if (errorCode(error) === "ENOENT" && tries < openTriesMax) continue;
      await removeIfEmpty();
      throw error;
    }
  }
}

/** Deletes the unfinished downloads in a locked staging directory, except the one with this key. */
export async function clearStaging(path: string, key: string | null): Promise<void> {
  for (const name of await readdir(path)) {
    const isKept = !/\.(data|done|next|inbox)$/.test(name) || name.split(".", 1)[0] === key;
    if (!isKept) await rm(join(path, name), { recursive: true, force: true });
  }
}

/** In a shared directory such as /tmp, another user could supply the start of the download. */
async function checkOwner(path: string): Promise<void> {
  const found = await lstat(path);
  const isShared = ((await stat(dirname(path))).mode & stickyBit) !== 0;
  if (found.isDirectory() && (!isShared || found.uid === process.geteuid?.())) return;
  throw new IoError("output", `${path} is not your directory; remove it, or choose another output`);
}
