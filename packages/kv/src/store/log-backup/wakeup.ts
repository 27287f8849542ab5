// Wakes one waiting loop. A wake-up while the loop is busy ends its next wait at once.

import { unlessAborted } from "@sampan/env/async";

export class Wakeup {
  #isDue = false;
  #resume = (): void => undefined;

  wake(): void {
    this.#isDue = true;
    this.#resume();
  }

  /** Rejects with the signal's reason. */
  async wait(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (!this.#isDue) {
      const woken = new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
      await unlessAborted(woken, signal);
    }
    this.#isDue = false;
  }
}
