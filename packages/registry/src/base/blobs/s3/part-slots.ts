// Limits the parts in flight across all uploads. While S3 hangs, each part holds its slot for minutes, so
// the uploads in the queue fail together instead of each taking its turn to time out.

import { errorCode } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";

export class PartSlots {
  readonly #slots: Semaphore;
  #partsSent = 0;
  /** Why the last part failed, if S3 was unavailable. */
  #outage: unknown = null;

  constructor(count: number) {
    this.#slots = new Semaphore(count);
  }

  /** Throws if S3 accepted no part during the wait, and was unavailable for one. */
  async acquire(): Promise<void> {
    const before = { partsSent: this.#partsSent, outage: this.#outage };
    await this.#slots.acquire();
    if (this.#partsSent > before.partsSent || this.#outage === before.outage) return;
    this.#slots.release();
    throw this.#outage;
  }

  /** `failure` is null if the part was sent. */
  release(failure: unknown): void {
    if (failure === null) this.#partsSent += 1;
    else if (errorCode(failure) === "unavailable") this.#outage = failure;
    this.#slots.release();
  }
}
