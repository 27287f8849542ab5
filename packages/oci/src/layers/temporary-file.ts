// Opens temporary files that leave nothing behind, even if the process is killed.

import { randomUUID } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";

/** The file has no name, so its space is freed when it is closed. */
export async function openTemporaryFile(directory: string = tmpdir()): Promise<FileHandle> {
  try {
    // It has no folder of its own, because Windows cannot remove one while the file is open.
    const path = join(directory, `sampan-estargz-${randomUUID()}`);
    const file = await open(path, "wx+", 0o600);
    await rm(path).catch((error: unknown) => file.close().then(() => Promise.reject(error)));
    return file;
  } catch (error) {
    const message = `cannot create a temporary file in ${directory}: ${errorMessage(error)}`;
    throw new IoError("io", message, error);
  }
}
