// Deletes unreferenced data from the blob store in the background, after its records were deleted.
// If a deletion fails or the process exits, the blob store's sweep removes the data later.

import type { Clock, Timer } from "@sampan/env";
import { type BlobLocation, type BlobStore, deletedTogetherMax } from "../../base/index.ts";

/** The queue decouples transactions from deletions; its limit ensures that space is freed soon. */
export const waitingMax = 1_024;
/** The wait at shutdown. Files take far less; this bounds the wait for an unresponsive S3. */
export const endMsMax = 3_000;

export class Disposal {
  readonly #clock: Clock;
  readonly #blobs: Pick<BlobStore, "deleteAll">;
  readonly #waiting: BlobLocation[] = [];
  #isAtWork = false;
  #failure: { readonly error: unknown } | null = null;
  /** Callers waiting for the queue to shrink or to become empty. */
  #watchers: (() => void)[] = [];

  constructor(clock: Clock, blobs: Pick<BlobStore, "deleteAll">) {
    this.#clock = clock;
    this.#blobs = blobs;
  }

  /** Queues the locations, and waits while the queue is over its limit. */
  async add(locations: readonly BlobLocation[], signal: AbortSignal): Promise<void> {
    this.#waiting.push(...locations);
    if (!this.#isAtWork) void this.#work();
    while (this.#waiting.length > waitingMax && !signal.aborted) await this.#change();
  }

  /**
   * Waits until the queue is empty. If the signal is aborted, waits at most `endMsMax` and then for
   * the batch in flight; the rest is left to the sweep. Throws the first failure, once.
   */
  async settled(signal: AbortSignal): Promise<void> {
    const ends: Timer[] = [];
    const endSoon = (): void => {
      const drop = (): void => {
        this.#waiting.length = 0;
      };
      ends.push(this.#clock.timer(endMsMax, drop));
    };
    if (signal.aborted) endSoon();
    else signal.addEventListener("abort", endSoon, { once: true });
    while (this.#isAtWork) await this.#change();
    signal.removeEventListener("abort", endSoon);
    for (const end of ends) end.cancel();
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) throw failure.error;
  }

  async #work(): Promise<void> {
    this.#isAtWork = true;
    while (this.#waiting.length > 0) {
      try {
        await this.#blobs.deleteAll(this.#waiting.splice(0, deletedTogetherMax));
      } catch (error) {
        this.#failure ??= { error };
      }
      this.#notify();
    }
    this.#isAtWork = false;
    this.#notify();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#watchers.push(resolve));
  }

  #notify(): void {
    for (const watcher of this.#watchers.splice(0)) watcher();
  }
}
