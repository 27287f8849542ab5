// Concurrent calls with the same key share one piece of work, and its result or failure.

import { unlessAborted } from "./unless-aborted.ts";

interface Flight<Value> {
  readonly result: Promise<Value>;
  readonly stopping: AbortController | null;
  callers: number;
}

export class SingleFlight<Key, Value> {
  readonly #flights = new Map<Key, Flight<Value>>();

  /** The number of keys with work in flight. */
  get size(): number {
    return this.#flights.size;
  }

  /** Returns the result of the work in flight for the key, if there is any. */
  get(key: Key): Promise<Value> | undefined {
    return this.#flights.get(key)?.result;
  }

  /** Joins the work in flight for the key, or starts it. The work runs to its end. */
  run(key: Key, start: () => Promise<Value>): Promise<Value> {
    const flight = this.#flights.get(key) ?? this.#add(key, start(), null);
    flight.callers++;
    return flight.result;
  }

  /**
   * Like `run`, but rejects with the signal's reason if it aborts first. The work is aborted when
   * its last caller has left.
   */
  async runUnlessAborted(
    key: Key,
    signal: AbortSignal,
    start: (signal: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    signal.throwIfAborted();
    let flight = this.#flights.get(key);
    if (flight === undefined) {
      const stopping = new AbortController();
      flight = this.#add(key, start(stopping.signal), stopping);
    }
    flight.callers++;
    try {
      return await unlessAborted(flight.result, signal);
    } finally {
      if (--flight.callers === 0) {
        this.#remove(key, flight);
        flight.stopping?.abort();
      }
    }
  }

  /** Makes the next call for the key start new work. The work in flight continues for its callers. */
  forget(key: Key): void {
    this.#flights.delete(key);
  }

  /** Resolves when the work that is now in flight has ended, with or without success. */
  async settled(): Promise<void> {
    await Promise.allSettled(Array.from(this.#flights.values(), ({ result }) => result));
  }

  #add(key: Key, work: Promise<Value>, stopping: AbortController | null): Flight<Value> {
    const result = work.finally(() => this.#remove(key, flight));
    const flight: Flight<Value> = { result, stopping, callers: 0 };
    this.#flights.set(key, flight);
    return flight;
  }

  #remove(key: Key, flight: Flight<Value>): void {
    if (this.#flights.get(key) === flight) this.#flights.delete(key);
  }
}
