// Reads a file in small parts without a trip to the thread pool for each (ADR 0059). Hot path.
//
// A pool thread loads a window of the file into the page cache, by sending it to /dev/null, which copies
// nothing. The main thread then reads from the cache. RWF_NOWAIT alone would not protect it from a hung
// disk, because such a read still starts read-ahead and updates the access time.

import { openSync } from "node:fs";
import { type SendfileAddon, sendfileAddon } from "./sendfile-addon.ts";

const windowBytes = 2 * 1024 * 1024;

/** The descriptor of /dev/null, which stays open. */
let sink: number | undefined;

export class CachedReader {
  readonly #addon: SendfileAddon;
  readonly #sink: number;
  readonly #file: number;

  /** Returns null without the addon. `file` must stay open while a load is in flight. */
  static of(file: number): CachedReader | null {
    const addon = sendfileAddon();
    if (addon === null) return null;
    try {
      sink ??= openSync("/dev/null", "r+");
    } catch {
      return null;
    }
    return new CachedReader(addon, sink, file);
  }

  private constructor(addon: SendfileAddon, sink: number, file: number) {
    this.#addon = addon;
    this.#sink = sink;
    this.#file = file;
  }

  /** Loads the start of [start, end) into the page cache. Returns the number of bytes, or 0 on failure. */
  async load(start: number, end: number): Promise<number> {
    const bytes = Math.min(end - start, windowBytes);
    return Math.max(await this.#addon.sendFile(this.#sink, this.#file, start, bytes), 0);
  }

  /**
   * Reads loaded bytes, and returns their number. It returns 0 if an ordinary read is needed: the
   * filesystem lacks support, the kernel has evicted the bytes, or the file has shrunk.
   */
  read(into: Uint8Array, position: number): number {
    return Math.max(this.#addon.readCached(this.#file, position, into), 0);
  }
}
