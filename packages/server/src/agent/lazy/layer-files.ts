// Reads a layer at the mount point of stargz-snapshotter.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";

export interface LayerFiles {
  /** Returns the bytes that the snapshotter has not fetched, or null if the layer is not mounted. */
  missingBytes(directory: string, digest: string): Promise<number | null>;
  /** Reads every file, which the snapshotter then keeps on its disk. Throws an IoError. */
  readAll(directory: string, signal: AbortSignal): Promise<void>;
}

export const layerFiles: LayerFiles = {
  async missingBytes(directory, digest) {
    try {
      const state = await readFile(
        join(directory, ".stargz-snapshotter", `${digest}.json`),
        "utf8",
      );
      const { size, fetchedSize } = JSON.parse(state);
      return size - fetchedSize;
    } catch {
      return null;
    }
  },
  async readAll(directory, signal) {
    // A read can wait for 15 minutes, and in this process it would hold one of Node's four threads.
    // The image is not trusted: `find` follows no link, and opens no device or pipe.
    const words = [directory, "-xdev", "-type", "f", "-exec", "cat", "{}", "+"];
    const finder = spawn("find", words, { stdio: "ignore", signal });
    const [status] = await once(finder, "exit").catch((error: unknown) => {
      throw new IoError("io", `cannot run find: ${errorMessage(error)}`, error);
    });
    if (status !== 0) throw new IoError("io", `cannot read all files of ${directory}`);
  },
};
