// The calls of an upload that need no disk: they concern an open file or its directory, which the kernel
// has in memory. A trip through the thread pool costs several times as much as such a call, so they run
// directly, except on filesystems that may ask a server.

import fs from "node:fs";
import { promisify } from "node:util";

export interface DescriptorCalls {
  stat(fd: number): fs.Stats | Promise<fs.Stats>;
  /** A file below the directory must be open. */
  openDirectory(path: string, flags: number): number | Promise<number>;
  closeDirectory(fd: number): void | Promise<void>;
}

/** The magic numbers of statfs(2). */
const localTypes = { ext4: 0xef53, xfs: 0x58465342, btrfs: 0x9123683e, tmpfs: 0x01021994 };

export async function descriptorCallsFor(directory: string): Promise<DescriptorCalls> {
  const found = await fs.promises.statfs(directory).catch(() => null);
  return Object.values(localTypes).includes(found?.type ?? 0)
    ? { stat: fs.fstatSync, openDirectory: fs.openSync, closeDirectory: fs.closeSync }
    : {
        stat: promisify(fs.fstat),
        openDirectory: promisify(fs.open),
        closeDirectory: promisify(fs.close),
      };
}

const fsync = promisify(fs.fsync);

export async function syncDirectory(calls: DescriptorCalls, path: string): Promise<void> {
  const fd = await calls.openDirectory(path, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
  try {
    await fsync(fd);
  } finally {
    await calls.closeDirectory(fd);
  }
}
