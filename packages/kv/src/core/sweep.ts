// Visits a large collection a few items at a time, over and over.

export class Sweep<Item> {
  readonly #begin: () => Iterator<Item>;
  #items: Iterator<Item> | null = null;

  /** The iterators must tolerate changes to the collection, as those of `Map` and `Set` do. */
  constructor(begin: () => Iterator<Item>) {
    this.#begin = begin;
  }

  /** Returns the next items. Fewer than `count` mean that a pass has ended. */
  take(count: number): readonly Item[] {
    const taken: Item[] = [];
    this.#items ??= this.#begin();
    while (this.#items !== null && taken.length < count) {
      const next = this.#items.next();
      if (next.done === true) this.#items = null;
      else taken.push(next.value);
    }
    return taken;
  }
}
