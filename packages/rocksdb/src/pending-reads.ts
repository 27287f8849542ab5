// Tracks the reads that wait for the addon's threads, so that the caller can notice a disk that hangs.

export class PendingReads {
  /** In the order in which they began. */
  readonly #reads = new Set<object>();

  get oldest(): object | null {
    return this.#reads.values().next().value ?? null;
  }

  track<Value>(read: Promise<Value>): Promise<Value> {
    const end = () => this.#reads.delete(read);
    this.#reads.add(read);
    read.then(end, end);
    return read;
  }
}
