// Side files in a blob directory. A file is written under a temporary name, and then renamed.

import { open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Env, trustedTime } from "@sampan/env";
import { absentAsNull } from "@sampan/env/files";
import { descriptorCallsFor, syncDirectory } from "./descriptors.ts";
import { explained, makeDirectory } from "./file-errors.ts";
import { isSideFileName, type SideFiles, sideFilePath, sideFolderPath } from "./side-files.ts";

const temporaryPrefix = ".new-";
/** An older temporary file was left by a crash. Deleting one too early only fails its write. */
const temporaryAgeMsMax = 3_600_000;

export function createDirectorySideFiles(env: Env, directory: string): SideFiles {
  const prepared = new Set<string>();

  async function write(path: string, bytes: Uint8Array): Promise<void> {
    const folder = dirname(path);
    if (!prepared.has(folder)) await makeDirectory(directory);
    await makeDirectory(folder);
    const temporary = join(folder, temporaryPrefix + env.random.uuid());
    try {
      await writeAndSync(temporary, bytes);
      await rename(temporary, path);
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
    const calls = await descriptorCallsFor(directory);
    await syncDirectory(calls, folder);
    if (prepared.has(folder)) return;
    for (const parent of [directory, dirname(directory)]) await syncDirectory(calls, parent);
    await removeTemporaryFiles(folder, trustedTime(env.clock).earliestNow() - temporaryAgeMsMax);
    prepared.add(folder);
  }

  return {
    async write(folder, name, bytes) {
      const path = sideFilePath(folder, name);
      await explained(`write ${path}`, () => write(join(directory, path), bytes));
    },
    async read(folder, name) {
      const path = sideFilePath(folder, name);
      return await explained(`read ${path}`, () => absentAsNull(readFile(join(directory, path))));
    },
    async list(folder) {
      const path = sideFolderPath(folder);
      const names = await explained(`list ${path}`, () =>
        absentAsNull(readdir(join(directory, path))),
      );
      return (names ?? []).filter(isSideFileName).sort();
    },
    async delete(folder, name) {
      const path = sideFilePath(folder, name);
      await explained(`delete ${path}`, () => rm(join(directory, path), { force: true }));
    },
  };
}

async function writeAndSync(path: string, bytes: Uint8Array): Promise<void> {
  const file = await open(path, "wx", 0o640);
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function removeTemporaryFiles(folder: string, beforeMs: number): Promise<void> {
  for (const name of await readdir(folder)) {
    if (!name.startsWith(temporaryPrefix)) continue;
    const path = join(folder, name);
    const found = await absentAsNull(stat(path));
    if (found !== null && found.mtimeMs < beforeMs) await rm(path, { force: true });
  }
}
