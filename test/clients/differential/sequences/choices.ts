// Seeded random choices.

import type { Random } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";

export class Choices {
  readonly #random: Random;

  constructor(seed: number, stream: string) {
    this.#random = createSimulatedRandom(seed, stream);
  }

  readonly chance = (share: number): boolean => this.#random.fraction() < share;

  readonly pick = <const Item>(items: readonly Item[]): Item =>
    items[this.#random.int(items.length)] as Item;

  /** Returns one or more of the items, in a random order. */
  readonly some = <Item>(items: readonly Item[]): Item[] => {
    const left = [...items];
    const length = 1 + this.#random.int(left.length);
    return Array.from({ length }).flatMap(() => left.splice(this.#random.int(left.length), 1));
  };
}
