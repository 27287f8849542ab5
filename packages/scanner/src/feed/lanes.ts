// Limits how much work runs at once, without making small work wait for large work.

import { Semaphore } from "@sampan/env/async";

const mebibyte = 1024 * 1024;

/** Runs one task of each size class at a time: up to 24 MiB, up to 320 MiB, and larger. */
export class Lanes {
  readonly #turns = new Semaphore(3, { perKeyMax: 1 });

  run<T>(bytes: number, task: () => Promise<T>): Promise<T> {
    const key = bytes <= 24 * mebibyte ? "small" : bytes <= 320 * mebibyte ? "medium" : "large";
    return this.#turns.run(1, task, { key });
  }
}
