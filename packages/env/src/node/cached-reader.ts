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
  #loadedEnd = 0;

  /** Returns null without the addon. `file` must stay open while a read is in flight. */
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

  /**
   * Reads the start of [start, end), which follows the previous read, and returns the number of bytes. It
   * returns 0 if an ordinary read is needed: the filesystem lacks support, the kernel has evicted the
   * window, or the file is damaged.
   */
  async read(into: Uint8Array, start: number, end: number): Promise<number> {
    if (start >= this.#loadedEnd) {
      const bytes = Math.min(end - start, windowBytes);
      const loaded = await this.#addon.sendFile(this.#sink, this.#file, start, bytes);
      if (loaded <= 0) return 0;
      this.#loadedEnd = start + loaded;
    }
    const part = into.subarray(0, this.#loadedEnd - start);
    return Math.max(this.#addon.readCached(this.#file, start, part), 0);
  }
}
