// Holds the pages of a long list as JSON outside the heap. The heap may grow to several times the size of
// its live objects, so as objects they would take ten times the memory.

export class PackedPages<Value> {
  readonly #pages: Buffer[] = [];
  /** The number of values on all pages. */
  length = 0;

  /** The values must survive a round trip through JSON. */
  add(page: readonly Value[]): void {
    if (page.length === 0) return;
    this.#pages.push(Buffer.from(JSON.stringify(page)));
    this.length += page.length;
  }

  /** Yields a new copy of each page that is not empty. */
  *[Symbol.iterator](): Generator<Value[]> {
    for (const page of this.#pages) yield JSON.parse(page.toString());
  }
}
