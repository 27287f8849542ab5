// Loads the optional addon of native/sendfile.c.

import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

/** Each function returns the result of its system call, or minus errno. */
export interface SendfileAddon {
  duplicate(fd: number): number;
  shutDown(socket: number): number;
  /** Reads from the page cache only, on the calling thread. */
  readCached(file: number, position: number, into: Uint8Array): number;
  /**
   * Calls `sendfile` on the thread pool: once, and again for up to `lingerMs` as the socket drains. Both
   * descriptors must stay open until it settles.
   */
  sendFile(
    target: number,
    file: number,
    position: number,
    bytes: number,
    lingerMs?: number,
  ): Promise<number>;
  /** Makes `fd` a duplicate of `by`. */
  replaceDescriptor(fd: number, by: number): number;
  openWatchQueue(): number;
  /** Queues an inotify event whenever the file is written, or closed by a writer. */
  addWatch(queue: number, file: number): number;
  removeWatch(queue: number, watch: number): number;
  queuedBytes(queue: number): number;
  /** Fails with EAGAIN if any process has the file open for writing. */
  probeWriters(file: number): number;
}

let loaded: SendfileAddon | null | undefined;

/** Returns null if the addon is switched off, was not built, or was built for another system. */
export function sendfileAddon(): SendfileAddon | null {
  if (loaded === undefined) loaded = load(process.env["SAMPAN_SENDFILE_ADDON"]);
  return loaded;
}

function load(named: string | undefined): SendfileAddon | null {
  if (named === "off") return null;
  const built = new URL("../../build/sampan_sendfile.node", import.meta.url);
  try {
    return createRequire(built)(named || fileURLToPath(built));
  } catch {
    return null;
  }
}
