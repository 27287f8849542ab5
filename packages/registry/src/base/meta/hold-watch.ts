// Follows the hold for the loops of one registry instance, so that their rounds need not read it.

import type { Store } from "@sampan/kv/txn";
import { type Hold, readHold } from "./hold.ts";
import { type Loop, loop } from "./loop.ts";
import { withSnapshot } from "./snapshot.ts";

/** The read shares its request with those of the other loops. */
const pollMs = 1_000;

export class HoldWatch {
  /** It must run beside the loops that are watched. */
  readonly loop: Loop;
  readonly #listeners: ((hold: Hold) => void)[] = [];

  constructor(store: Store) {
    this.loop = loop({
      name: "check of the hold",
      effects: "none",
      everyMs: pollMs,
      isQuiet: true,
      run: async () => {
        const hold = await withSnapshot(store, readHold);
        for (const listener of this.#listeners) listener(hold);
      },
    });
  }

  /** Calls the listener after each read, for as long as the watch runs. */
  onRead(listener: (hold: Hold) => void): void {
    this.#listeners.push(listener);
  }
}
