// Counts the writes of versions that GC may be examining. A restore can replace a record between the
// scan that found it to be garbage and its deletion, so GC repeats a scan during which the count changed.

import { latest, type Timestamp } from "../core/index.ts";

export class PastWrites {
  #safePoint: Timestamp = 0n;
  #started = 0;
  #finished = 0;

  /** Null while such a write is in flight. */
  get count(): number | null {
    return this.#started === this.#finished ? this.#finished : null;
  }

  watch(safePoint: Timestamp): void {
    this.#safePoint = latest(this.#safePoint, safePoint);
  }

  includes(commitTs: Timestamp): boolean {
    return commitTs <= this.#safePoint && commitTs !== 0n;
  }

  track(written: Promise<void>): Promise<void> {
    this.#started += 1;
    return written.finally(() => {
      this.#finished += 1;
    });
  }
}
