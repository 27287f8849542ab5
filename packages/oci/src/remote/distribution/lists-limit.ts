// The limits of a list that is read from another registry. They apply after each page, so a server
// that pages without end cannot exhaust the memory.

import { IoError } from "@sampan/env";

export const pageBytesMax = 16 * 1024 * 1024;

export interface ListLimits {
  readonly pagesMax: number;
  readonly itemsMax: number;
  /** The size of the retained items, as JSON. */
  readonly bytesMax: number;
}

/** The size allows for a million tags of the greatest length. */
const limitsDefault: ListLimits = {
  pagesMax: 10_000,
  itemsMax: 1_000_000,
  bytesMax: 128 * 2 ** 20,
};

export class BoundedList<Item> {
  readonly items: Item[] = [];
  readonly #name: string;
  readonly #limits: ListLimits;
  #pages = 0;
  #bytes = 0;

  /** `name` is for errors, such as "the tag list of example.com/app". */
  constructor(name: string, limits: Partial<ListLimits> = {}) {
    this.#name = name;
    this.#limits = { ...limitsDefault, ...limits };
  }

  /** Throws the `IoError` `too-large` if the list would exceed a limit. */
  addPage(page: readonly Item[]): void {
    const { pagesMax, itemsMax, bytesMax } = this.#limits;
    this.#pages += 1;
    if (this.#pages > pagesMax) throw this.#tooLarge(`${pagesMax} pages`);
    if (this.items.length + page.length > itemsMax) throw this.#tooLarge(`${itemsMax} entries`);
    this.#bytes += JSON.stringify(page).length;
    if (this.#bytes > bytesMax) throw this.#tooLarge(`${bytesMax} bytes`);
    for (const item of page) this.items.push(item);
  }

  #tooLarge(limit: string): IoError {
    return new IoError("too-large", `cannot read ${this.#name}: it has more than ${limit}`);
  }
}
