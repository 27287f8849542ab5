// A stack of cleanup functions, which close resources in reverse order of opening.

import type { Log } from "@sampan/env";

export class Closers {
  readonly #log: Pick<Log, "error">;
  readonly #closers: { readonly name: string; readonly close: () => Promise<void> }[] = [];

  constructor(log: Pick<Log, "error">) {
    this.#log = log;
  }

  add(name: string, close: () => Promise<void>): void {
    this.#closers.push({ name, close });
  }

  /** Logs a failure and continues with the next resource. Idempotent. */
  async close(): Promise<void> {
    for (let next = this.#closers.pop(); next !== undefined; next = this.#closers.pop()) {
      try {
        await next.close();
      } catch (error) {
        this.#log.error(`could not close the ${next.name}`, { error });
      }
    }
  }
}
