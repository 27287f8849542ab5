// Opens temporary files that leave nothing behind, even if the process is killed.

import { type FileHandle, mkdtemp, open, rm, rmdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";

/** The file has no name, so its space is freed when it is closed. */
export async function openTemporaryFile(directory: string = tmpdir()): Promise<FileHandle> {
  try {
    // The folder only reserves a name. Windows could not remove it with an open file inside.
    const folder = await mkdtemp(join(directory, "sampan-estargz-"));
    const path = `${folder}.file`;
    const remove = () => Promise.all([rm(path, { force: true }), rmdir(folder)]);
    return await open(path, "wx+", 0o600).finally(remove);
  } catch (error) {
    const message = `cannot create a temporary file in ${directory}: ${errorMessage(error)}`;
    throw new IoError("io", message, error);
  }
}
