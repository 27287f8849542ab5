// Opens temporary files that leave nothing behind, even if the process is killed.

import { type FileHandle, mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";

/** The file has no name, so its space is freed when it is closed. */
export async function openTemporaryFile(directory: string = tmpdir()): Promise<FileHandle> {
  try {
    const folder = await mkdtemp(join(directory, "sampan-estargz-"));
    return await open(join(folder, "file"), "wx+").finally(() => rm(folder, { recursive: true }));
  } catch (error) {
    const message = `cannot create a temporary file in ${directory}: ${errorMessage(error)}`;
    throw new IoError("io", message, error);
  }
}
