// Checks the path that a download is written to, and gives a finished file that name.
//
// The quick system calls are synchronous. For a small file, the thread pool would cost more than they do.

import { randomUUID } from "node:crypto";
import {
  closeSync,
  createReadStream,
  fsync,
  linkSync,
  lstatSync,
  openSync,
  type Stats,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, mkdir, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { errorCode, errorMessage, IoError } from "@sampan/env";
import { syncDirectory } from "@sampan/env/files";
import { computeDigest, type FileDigest } from "./digest.ts";

const readChunkBytes = 1024 * 1024;
const syncFile = promisify(fsync);

/** Throws IoError `exists` for a file that may not be replaced, and `output` for a non-file. */
export async function checkOutput(output: string, overwrite: boolean): Promise<void> {
  let found: Stats | undefined;
  try {
    found = lstatSync(output, { throwIfNoEntry: false });
  } catch (error) {
    throw explainDiskError(error, output);
  }
  if (found === undefined) return;
  if (!found.isFile()) {
    const kind = found.isDirectory() ? "a directory" : "not a regular file";
    throw new IoError("output", `${output} is ${kind}; name a file with --output`);
  }
  if (!overwrite) {
    throw new IoError("exists", `${output} already exists; use --overwrite to replace it`);
  }
}

/**
 * Throws IoError `output` if a symbolic link would lead `folder` out of `root`, which itself may be a link.
 * `folder` is relative, has `/` separators, and need not exist.
 */
export function checkFolder(root: string, folder: string): void {
  if (folder === ".") return;
  let path = root;
  for (const name of folder.split("/")) {
    path = join(path, name);
    let found: Stats | undefined;
    try {
      found = lstatSync(path, { throwIfNoEntry: false });
    } catch (error) {
      throw explainDiskError(error, path);
    }
    if (found?.isSymbolicLink()) {
      throw new IoError(
        "output",
        `${path} is a symbolic link; remove it, or choose another output`,
      );
    }
    if (!found?.isDirectory()) return;
  }
}

/** Like `checkFolder`, and creates the directory with the usual permissions. */
export async function makeFolder(root: string, folder: string): Promise<void> {
  checkFolder(root, folder);
  await mkdir(join(root, folder), { recursive: true });
}

/** Returns true if the path is a file with that content. */
export async function hasDigest(
  path: string,
  digest: FileDigest,
  signal: AbortSignal,
): Promise<boolean> {
  if (!(await stat(path).catch(() => null))?.isFile()) return false;
  const content = createReadStream(path, { signal, highWaterMark: 1024 * 1024 });
  return (await computeDigest(digest.algorithm, content, digest.prefix)) === digest.value;
}

export const otherContent = "it exists with other content; use --overwrite to replace it";

/** Each chunk is valid only until the next one is requested. */
export async function* contentOf(file: FileHandle, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const buffer = Buffer.allocUnsafe(readChunkBytes);
  for (let position = 0; ;) {
    signal.throwIfAborted();
    const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

/** Names a complete file `output`. The caller removes the old name if it remains. */
export async function publish(file: string, output: string, overwrite: boolean): Promise<void> {
  await giveName(file, output, overwrite);
  await syncName(output);
}

/** Some filesystems cannot sync a directory. A power failure may then lose only the new name. */
export async function syncName(output: string): Promise<void> {
  await syncDirectory(dirname(output)).catch(() => {});
}

export interface NewFile {
  readonly output: string;
  readonly overwrite: boolean;
  readonly content: Uint8Array | AsyncIterable<Uint8Array>;
  readonly isExecutable?: boolean;
}

/** Writes and syncs a file in a staging directory, and names it. The caller syncs the name. */
export async function writeOutput(staging: string, file: NewFile): Promise<void> {
  const draft = join(staging, `${randomUUID()}.data`);
  const { content } = file;
  const descriptor = openSync(draft, "wx", file.isExecutable ? 0o777 : 0o666);
  let isRenamed = false;
  try {
    try {
      for await (const chunk of content instanceof Uint8Array ? [content] : content) {
        writeFileSync(descriptor, chunk);
      }
      await syncFile(descriptor);
    } finally {
      closeSync(descriptor);
    }
    isRenamed = (await giveName(draft, file.output, file.overwrite)) === "renamed";
  } finally {
    if (!isRenamed) unlinkSync(draft);
  }
}

async function giveName(
  file: string,
  output: string,
  overwrite: boolean,
): Promise<"linked" | "renamed"> {
  try {
    // Unlike a rename, a link never replaces a file that has appeared during the download.
    linkSync(file, output);
    return "linked";
  } catch {
    // Either the output exists, or the filesystem has no hard links.
    await checkOutput(output, overwrite);
    await rename(file, output);
    return "renamed";
  }
}

export const freeSpace = "free some space, or choose another output";

/** Returns any other error unchanged. */
export function explainDiskError(error: unknown, output: string): unknown {
  const code = errorCode(error) ?? "";
  if (code === "ENOSPC" || code === "EDQUOT") {
    return new IoError("disk-full", `the disk of ${output} is full; ${freeSpace}`, error);
  }
  if (["EACCES", "EPERM", "EROFS", "ENOTDIR", "ENAMETOOLONG"].includes(code)) {
    // Node's message continues with the system call and a path in the staging directory.
    const cause = /^\w+: ([^,]+)/.exec(errorMessage(error))?.[1] ?? code;
    return new IoError("output", `cannot write ${output}: ${cause}; choose another output`, error);
  }
  return error;
}
