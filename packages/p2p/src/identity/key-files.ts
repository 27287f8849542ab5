// Key and certificate files. Only their owner can read them, and a write survives a power failure
// once it has resolved.

import { mkdir, open, readFile, rename, rm, rmdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { syncDirectory } from "@sampan/env/files";

export type Files<Name extends string> = Readonly<Record<Name, string>>;

/** Returns null if no file exists. Throws IoError `incomplete` if only some do, or `io`. */
export async function readFiles<Name extends string>(
  directory: string,
  names: readonly Name[],
): Promise<Files<Name> | null> {
  const found = await Promise.all(names.map((name) => readIfThere(join(directory, name))));
  const missing = names.filter((_, index) => found[index] === null);
  if (missing.length === names.length) return null;
  if (missing.length > 0) {
    throw new IoError("incomplete", `${directory} is missing ${missing.join(", ")}`);
  }
  return Object.fromEntries(names.map((name, index) => [name, found[index]])) as Files<Name>;
}

/**
 * Replaces each file atomically, in order. A crash leaves the earlier ones new and the rest old.
 */
export async function replaceFiles(directory: string, files: Files<string>): Promise<void> {
  await explained(`write to ${directory}`, async () => {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    for (const [name, text] of Object.entries(files)) {
      const path = join(directory, name);
      await writeSynced(`${path}.new`, text);
      await rename(`${path}.new`, path);
    }
    await syncDirectory(directory);
    await syncDirectory(dirname(resolve(directory)));
  });
}

/** Deletes a file durably. A missing file is not an error. */
export async function removeFile(directory: string, name: string): Promise<void> {
  await explained(`delete ${name} in ${directory}`, async () => {
    await rm(join(directory, name), { force: true });
    await syncDirectory(directory);
  });
}

/**
 * Creates a directory with these files atomically. Returns false if the directory already has
 * content, such as that of a concurrent process, and leaves it unchanged.
 */
export async function createDirectory(
  env: Env,
  directory: string,
  files: Files<string>,
): Promise<boolean> {
  const draft = `${resolve(directory)}.${env.random.uuid()}`;
  return await explained(`create ${directory}`, async () => {
    await mkdir(dirname(draft), { recursive: true });
    await mkdir(draft, { mode: 0o700 });
    for (const [name, text] of Object.entries(files)) await writeSynced(join(draft, name), text);
    await syncDirectory(draft);
    try {
      // Windows cannot rename over a directory, even an empty one.
      if (process.platform === "win32") await rmdir(directory).catch(unlessAbsent);
      await rename(draft, directory);
    } catch (error) {
      await rm(draft, { recursive: true });
      if (errorCode(error) === "ENOTEMPTY" || errorCode(error) === "EEXIST") return false;
      throw error;
    }
    await syncDirectory(dirname(draft));
    return true;
  });
}

function unlessAbsent(error: unknown): void {
  if (errorCode(error) !== "ENOENT") throw error;
}

async function readIfThere(path: string): Promise<string | null> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if (errorCode(error) === "ENOENT") return null;
    throw new IoError("io", `cannot read ${path}: ${errorMessage(error)}`, error);
  }
}

async function writeSynced(path: string, text: string): Promise<void> {
  const file = await open(path, "w", 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function explained<Value>(what: string, act: () => Promise<Value>): Promise<Value> {
  try {
    return await act();
  } catch (error) {
    throw new IoError("io", `cannot ${what}: ${errorMessage(error)}`, error);
  }
}
