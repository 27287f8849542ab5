// Background cleanup of transaction locks. A failure is harmless: the next client that encounters a
// leftover lock resolves it.

import { errorMessage, type Log } from "@sampan/env";

/** The limit of running tasks. Callers check `isFull` before adding one. */
const openMax = 10_000;

export class BackgroundTasks {
  readonly #log: Log;
  readonly #open = new Set<Promise<void>>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** If true, the caller should do the work in the foreground or skip it. */
  get isFull(): boolean {
    return this.#open.size >= openMax;
  }

  add(work: Promise<unknown>): void {
    const done = work
      .catch((error: unknown) =>
        this.#log.debug("background lock cleanup failed", { why: errorMessage(error) }),
      )
      .then(() => {
        this.#open.delete(done);
      });
    this.#open.add(done);
  }

  /** Resolves when all tasks have finished. */
  async end(): Promise<void> {
    while (this.#open.size > 0) await Promise.all(this.#open);
  }
}
