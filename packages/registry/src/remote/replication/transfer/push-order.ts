// Makes the artifacts of a repository appear at the destination in the order of their pushes. A
// destination that cannot store the source's push time orders them by their arrival.
//
// Every run starts its items in the order that is used here, so the oldest unfinished item of the policy
// never waits, and runs cannot deadlock.

import { byPushTime, type Item } from "./item.core.ts";

interface Line {
  readonly destination: string;
  /** Oldest first. Those before `first` have finished. */
  items: Item[];
  first: number;
  readonly waiting: Set<() => void>;
}

export class PushOrder {
  readonly #lines = new Map<string, Line>();
  readonly #unfinished = new Map<Item, Line>();

  /** Items with equal times stay in the order in which they were added. */
  add(items: readonly { readonly item: Item; readonly destination: string }[]): void {
    const changed = new Set<Line>();
    for (const { item, destination } of items) {
      const line = this.#lines.get(destination) ?? {
        destination,
        items: [],
        first: 0,
        waiting: new Set(),
      };
      this.#lines.set(destination, line);
      this.#unfinished.set(item, line);
      line.items.push(item);
      changed.add(line);
    }
    for (const line of changed) {
      line.items = line.items.filter((item) => this.#unfinished.has(item)).sort(byPushTime);
      line.first = 0;
    }
  }

  finish(item: Item): void {
    const line = this.#unfinished.get(item);
    if (line === undefined) return;
    this.#unfinished.delete(item);
    for (let next = line.items[line.first]; next !== undefined; next = line.items[++line.first]) {
      if (this.#unfinished.has(next)) break;
    }
    if (line.first === line.items.length) this.#lines.delete(line.destination);
    for (const wake of [...line.waiting]) wake();
  }

  isNext(item: Item): boolean {
    const line = this.#unfinished.get(item);
    return line === undefined || line.items[line.first] === item;
  }

  /** Waits until another item of the same repository has finished. */
  async awaitProgress(item: Item, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const line = this.#unfinished.get(item);
    if (line !== undefined) await waitIn(line.waiting, signal);
  }
}

/** Waits until the function that it adds to `waiting` is called. */
function waitIn(waiting: Set<() => void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const leave = () => {
      waiting.delete(leave);
      signal.removeEventListener("abort", leave);
      if (signal.aborted) reject(signal.reason);
      else resolve();
    };
    waiting.add(leave);
    signal.addEventListener("abort", leave);
  });
}
