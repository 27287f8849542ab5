// A set of manifest names (`manifestName`) outside the heap, for the reason given in packed-pages.core.ts.
// It is a hash table with linear probing, and compares the repository and the first 128 bits of the digest.

/** The words of a slot: the repository's number, which is 0 in a free slot, and four of the digest. */
const slotWords = 5;
const firstSlots = 256;

export class PackedManifests {
  readonly #repositories = new Map<string, number>();
  #table = new Uint32Array(firstSlots * slotWords);
  size = 0;

  has(name: string): boolean {
    const number = this.#repositories.get(repositoryIn(name));
    return number !== undefined && this.#table[this.#find(wordsOf(number, name))] !== 0;
  }

  add(name: string): void {
    if (this.has(name)) return;
    const repository = repositoryIn(name);
    const number = this.#repositories.getOrInsertComputed(
      repository,
      () => this.#repositories.size + 1,
    );
    this.#put(wordsOf(number, name));
    this.size += 1;
    const full = this.#table;
    if (this.size * slotWords < full.length * 0.75) return;
    this.#table = new Uint32Array(full.length * 2);
    for (let at = 0; at < full.length; at += slotWords) {
      if (full[at] !== 0) this.#put(full.subarray(at, at + slotWords));
    }
  }

  clear(): void {
    this.#repositories.clear();
    this.#table = new Uint32Array(firstSlots * slotWords);
    this.size = 0;
  }

  #put(words: Uint32Array): void {
    this.#table.set(words, this.#find(words));
  }

  /** Returns the offset of the slot that has the words, or of the free one where they belong. */
  #find(words: Uint32Array): number {
    const table = this.#table;
    let at = (((words[0] ?? 0) + (words[1] ?? 0)) * slotWords) % table.length;
    while (table[at] !== 0 && words.some((word, index) => word !== table[at + index])) {
      at = (at + slotWords) % table.length;
    }
    return at;
  }
}

const repositoryIn = (name: string): string => name.slice(0, name.indexOf("@"));

function wordsOf(repository: number, name: string): Uint32Array {
  const hex = name.slice(name.indexOf(":") + 1);
  const word = (at: number) => Number.parseInt(hex.slice(at, at + 8), 16);
  return Uint32Array.of(repository, word(0), word(8), word(16), word(24));
}
