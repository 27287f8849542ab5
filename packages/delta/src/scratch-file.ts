// A temporary file without a name, so that closing it frees its space, also in a crash.

import { type FileHandle, mkdir, open, statfs, unlink } from "node:fs/promises";
import { join } from "node:path";
import { type Env, IoError } from "@sampan/env";
import type { Scratch } from "./codec.ts";

const chunkBytes = 256 * 1024;

/** A delta only saves time, so it leaves the smaller of a share of the disk and a size free. */
export interface DiskReserve {
  readonly share: number;
  readonly bytes: number;
}

export interface ScratchSpace {
  /** It is created on first use. */
  readonly directory: string;
  /** Default: 5% of the disk. */
  readonly reserve?: DiskReserve | undefined;
}

/** `reservedBytes` is the most that other temporary files may still take. */
export async function openScratchFile(
  env: Env,
  { directory, reserve = { share: 0.05, bytes: Number.POSITIVE_INFINITY } }: ScratchSpace,
  { bytesMax, reservedBytes }: { readonly bytesMax: number; readonly reservedBytes: number },
): Promise<FileHandle> {
  await mkdir(directory, { recursive: true });
  const { bavail, blocks, bsize } = await statfs(directory);
  const freeBytesMin = Math.min(blocks * bsize * reserve.share, reserve.bytes);
  // The caller then stores a copy.
  if (bavail * bsize - reservedBytes - 2 * bytesMax < freeBytesMin)
    throw new IoError("disk-full", `${directory} has no room for ${bytesMax} temporary bytes`);
  const path = join(directory, `delta-${env.random.uuid()}`);
  const file = await open(path, "wx+", 0o600);
  try {
    await unlink(path);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

export function scratchIn(file: FileHandle, size: number): Scratch {
  return {
    content: { fd: file.fd, size },
    size,
    async *read(start = 0, end = size) {
      for (let position = start; position < end;) {
        const buffer = Buffer.allocUnsafeSlow(Math.min(chunkBytes, end - position));
        const { bytesRead } = await file.read({ buffer, position });
        if (bytesRead === 0)
          throw new IoError("corrupt", "a temporary file is shorter than it was");
        position += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    },
    // Closing waits for a read in flight, and there is nothing to do about a failure.
    [Symbol.dispose]: () => void file.close().catch(() => {}),
  };
}
