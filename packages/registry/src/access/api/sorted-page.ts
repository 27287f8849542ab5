// Selects one page of a sorted list from an unsorted scan, with memory that depends neither on the
// length of the list nor on the depth of the page.
//
// A pass retains only the first items of the order. If the page lies deeper than `windowMax`, the
// first pass also takes a sample. The second pass starts at a sampled item shortly before the page, and
// each further pass continues after the last item of the one before.

export interface Page<Item> {
  readonly items: readonly Item[];
  /** The number of items on all pages. */
  readonly total: number;
}

/** A pass retains at most twice this many items, and as many in its sample. */
const defaultWindowMax = 10_000;

interface Ranked<Item> {
  readonly item: Item;
  /** The position in the scan. It breaks ties, so that no item is on two pages. */
  readonly position: number;
}

/** `scan` must yield the same items in the same order each time it is called. */
export async function sortedPage<Item>(
  scan: () => AsyncIterable<readonly Item[]>,
  compare: (a: Item, b: Item) => number,
  page: { readonly skip: number; readonly limit: number },
  windowMax = defaultWindowMax,
): Promise<Page<Item>> {
  const order = (a: Ranked<Item>, b: Ranked<Item>) =>
    compare(a.item, b.item) || a.position - b.position;
  const end = page.skip + page.limit;
  const size = Math.min(end, windowMax);
  const items: Item[] = [];
  let after: Ranked<Item> | null = null;
  for (let isFirstPass = true; ; isFirstPass = false) {
    const window = new Smallest(size, order);
    const sample = isFirstPass && page.skip > size ? new Sample<Ranked<Item>>(windowMax) : null;
    let total = 0;
    let passed = 0;
    for await (const batch of scan()) {
      for (const item of batch) {
        const ranked = { item, position: total };
        total += 1;
        sample?.add(ranked);
        if (after !== null && order(ranked, after) <= 0) passed += 1;
        else window.add(ranked);
      }
    }
    if (page.skip >= total) return { items, total };
    const next = page.skip + items.length;
    if (passed > next) {
      // The sampled item lies beyond the start of the page.
      after = null;
      continue;
    }
    const sorted = window.sorted();
    for (const { item } of sorted.slice(next - passed, end - passed)) items.push(item);
    if (passed + sorted.length >= Math.min(end, total)) return { items, total };
    after = sample?.quantile((page.skip - size / 2) / total, order) ?? sorted.at(-1) ?? null;
  }
}

/** The `size` smallest of the values that were added. */
class Smallest<Value> {
  readonly #size: number;
  readonly #order: (a: Value, b: Value) => number;
  readonly #values: Value[] = [];
  /** No larger value can be among the smallest. */
  #bound: Value | undefined;

  constructor(size: number, order: (a: Value, b: Value) => number) {
    this.#size = size;
    this.#order = order;
  }

  add(value: Value): void {
    if (this.#bound !== undefined && this.#order(value, this.#bound) > 0) return;
    this.#values.push(value);
    if (this.#values.length >= 2 * this.#size) this.#bound = this.sorted().at(-1);
  }

  sorted(): readonly Value[] {
    this.#values.sort(this.#order).splice(this.#size);
    return this.#values;
  }
}

/** Every n-th of the values that were added; n doubles whenever there are more than `size`. */
class Sample<Value> {
  readonly #size: number;
  #values: Value[] = [];
  #stride = 1;
  #count = 0;

  constructor(size: number) {
    this.#size = size;
  }

  add(value: Value): void {
    if (this.#count % this.#stride === 0) this.#values.push(value);
    this.#count += 1;
    if (this.#values.length <= this.#size) return;
    this.#values = this.#values.filter((_, index) => index % 2 === 0);
    this.#stride *= 2;
  }

  quantile(fraction: number, order: (a: Value, b: Value) => number): Value | undefined {
    return this.#values.sort(order)[Math.floor(fraction * this.#values.length)];
  }
}
