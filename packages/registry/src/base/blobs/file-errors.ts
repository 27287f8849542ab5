// Maps filesystem errors to the blob store's error codes.

import { mkdir } from "node:fs/promises";
import { errorCode, errorMessage, IoError } from "@sampan/env";

/** An existing directory is no error. A missing parent is. */
export async function makeDirectory(path: string): Promise<void> {
  try {
    await mkdir(path, { mode: 0o750 });
  } catch (error) {
    if (errorCode(error) !== "EEXIST") throw error;
  }
}

export async function explained<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw ioError(what, error);
  }
}

export function ioError(what: string, error: unknown): IoError {
  if (error instanceof IoError) return error;
  const code = errorCode(error);
  const message = `${what}: ${errorMessage(error)}`;
  if (code === "ENOSPC" || code === "EDQUOT") return new IoError("disk-full", message, error);
  if (code === "ENOENT") return new IoError("not-found", message, error);
  return new IoError("io", message, error);
}
