// A sleep that ends early if `ring` is called during it or since the last one.

import type { Clock } from "@sampan/env";

export class Alarm {
  #hasRung = false;
  #wake: (() => void) | null = null;

  readonly ring = (): void => {
    this.#hasRung = true;
    this.#wake?.();
  };

  clear(): void {
    this.#wake = null;
    this.#hasRung = false;
  }

  async sleep(clock: Clock, ms: number): Promise<void> {
    if (!this.#hasRung) {
      await new Promise<void>((resolve) => {
        const timer = clock.timer(ms, resolve);
        this.#wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.clear();
  }
}
