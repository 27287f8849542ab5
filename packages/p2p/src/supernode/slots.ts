// A FIFO concurrency limit, in total and per key, so a slow registry delays only its own blobs.

export interface SlotsOptions {
  readonly allMax: number;
  /** The limit per key. */
  readonly eachMax: number;
}

interface Waiting {
  readonly key: string;
  readonly start: () => void;
}

export class Slots {
  readonly #options: SlotsOptions;
  readonly #taken = new Map<string, number>();
  #takenCount = 0;
  readonly #waiting: Waiting[] = [];

  #express: Slots | null = null;

  constructor(options: SlotsOptions) {
    this.#options = options;
  }

  /** As many slots again, for short urgent work that must not queue behind long work. */
  get express(): Slots {
    this.#express ??= new Slots(this.#options);
    return this.#express;
  }

  /** Waits for a slot, runs `work`, and frees the slot. */
  async use<Value>(key: string, work: () => Promise<Value>): Promise<Value> {
    if (this.hasRoom(key)) this.#take(key);
    else await new Promise<void>((start) => this.#waiting.push({ key, start }));
    try {
      return await work();
    } finally {
      this.#free(key);
    }
  }

  /** Returns true if `use` would start its work at once. */
  hasRoom(key: string): boolean {
    const { allMax, eachMax } = this.#options;
    return this.#takenCount < allMax && (this.#taken.get(key) ?? 0) < eachMax;
  }

  #take(key: string): void {
    this.#takenCount += 1;
    this.#taken.set(key, (this.#taken.get(key) ?? 0) + 1);
  }

  #free(key: string): void {
    this.#takenCount -= 1;
    const left = (this.#taken.get(key) ?? 0) - 1;
    if (left > 0) this.#taken.set(key, left);
    else this.#taken.delete(key);
    const index = this.#waiting.findIndex((waiting) => this.hasRoom(waiting.key));
    const [next] = index === -1 ? [] : this.#waiting.splice(index, 1);
    if (next === undefined) return;
    this.#take(next.key);
    next.start();
  }
}
