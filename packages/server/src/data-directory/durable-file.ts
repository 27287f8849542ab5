// File operations that survive a power failure once they resolve.

import { open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { errorCode } from "@sampan/env";
import { syncDirectory } from "@sampan/env/files";

/** Replaces the file atomically: a crash leaves either the old content or the new. */
export async function writeFileDurably(path: string, content: string | Uint8Array): Promise<void> {
  const draft = `${path}.new`;
  const file = await open(draft, "w", 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(draft, path);
  await syncDirectory(dirname(path));
}

/**
 * Syncs all ancestors of the directory, whichever process created them. An ancestor that this user
 * cannot read is skipped: it cannot be synced, and this user did not create it.
 */
export async function syncNamesAbove(path: string): Promise<void> {
  const above = dirname(path);
  if (above === path) return;
  try {
    await syncDirectory(above);
  } catch (error) {
    if (errorCode(error) !== "EACCES") throw error;
  }
  await syncNamesAbove(above);
}
