// Selects the oldest entries of a list of any length, in bounded memory.

export class Oldest<Entry> {
  /** How many entries were added. */
  count = 0;
  /** The entry that was added last. */
  last: Entry | null = null;
  readonly #max: number;
  readonly #timeOf: (entry: Entry) => number;
  #entries: Entry[] = [];

  constructor(max: number, timeOf: (entry: Entry) => number) {
    this.#max = max;
    this.#timeOf = timeOf;
  }

  add(entry: Entry): void {
    this.count += 1;
    this.last = entry;
    this.#entries.push(entry);
    if (this.#entries.length >= 2 * this.#max) this.#entries = this.list();
  }

  /** Returns at most `max` entries, oldest first. Equal times stay in the order of their addition. */
  list(): Entry[] {
    return this.#entries.toSorted((a, b) => this.#timeOf(a) - this.#timeOf(b)).slice(0, this.#max);
  }
}
