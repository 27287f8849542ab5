// What comes while somebody listens; of several listeners the last is told.

export class News<Item> {
  #items: Item[] = [];
  #wake = (): void => undefined;
  #listener = 0;

  push(item: Item): void {
    if (this.#listener > 0) this.#items.push(item);
    this.#wake();
  }

  /** From this moment on. */
  listen(): AsyncIterable<Item> {
    this.#listener += 1;
    this.#items = [];
    this.#wake();
    return this.#from(this.#listener);
  }

  async *#from(listener: number): AsyncGenerator<Item> {
    while (listener === this.#listener) {
      for (const item of this.#items.splice(0)) yield item;
      // One that was replaced meanwhile must not wait, in the place of the next one.
      if (this.#items.length > 0 || listener !== this.#listener) continue;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
