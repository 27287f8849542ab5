// A queue for one listener at a time. Items pushed before a listener starts are dropped, and a new
// listener replaces the previous one.

export class Subscription<Item> {
  #items: Item[] = [];
  #wake = (): void => undefined;
  #listener = 0;

  push(item: Item): void {
    if (this.#listener > 0) this.#items.push(item);
    this.#wake();
  }

  /** Yields the items that are pushed from now on. */
  listen(): AsyncIterable<Item> {
    this.#listener += 1;
    this.#items = [];
    this.#wake();
    return this.#from(this.#listener);
  }

  async *#from(listener: number): AsyncGenerator<Item> {
    while (listener === this.#listener) {
      for (const item of this.#items.splice(0)) yield item;
      // A listener that has been replaced must not wait: it would overwrite its successor's
      // `#wake`.
      if (this.#items.length > 0 || listener !== this.#listener) continue;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
