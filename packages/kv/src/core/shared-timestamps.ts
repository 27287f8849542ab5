// Rising timestamps for many items, of which most follow one of a few shared timestamps. Raising a shared
// timestamp visits no item, and finding the least visits only those that do not follow one.

import { latest, type Timestamp } from "./timestamp.ts";

/** Only `Timestamps` may change these fields. */
export interface Timed<Item> {
  ownTs: Timestamp;
  shared: readonly SharedTs<Item>[];
}

/** A timestamp that holds for all its members. One for which it cannot rise must leave first. */
export class SharedTs<Item> {
  timestamp: Timestamp = 0n;
  readonly members = new Set<Item>();
  /** The members of only this timestamp use one list, to save memory. */
  readonly alone: readonly SharedTs<Item>[] = [this];

  raise(timestamp: Timestamp): void {
    this.timestamp = latest(this.timestamp, timestamp);
  }
}

export function timestampOf<Item>({ ownTs, shared }: Timed<Item>): Timestamp {
  return shared.reduce((most, { timestamp }) => latest(most, timestamp), ownTs);
}

export class Timestamps<Item extends Timed<Item>> {
  /** Every other item has exactly the value of its only shared timestamp, and is counted below. */
  readonly #separate = new Set<Item>();
  readonly #followers = new Map<SharedTs<Item>, number>();

  add(item: Item): void {
    this.#separate.add(item);
    for (const { members } of item.shared) members.add(item);
  }

  delete(item: Item): void {
    this.separate(item);
    this.#separate.delete(item);
    for (const { members } of item.shared) members.delete(item);
  }

  raise(item: Item, timestamp: Timestamp): void {
    if (timestamp <= item.ownTs) return;
    this.separate(item);
    item.ownTs = timestamp;
  }

  join(item: Item, shared: SharedTs<Item>): void {
    if (item.shared.includes(shared)) return;
    this.separate(item);
    item.shared = item.shared.length === 0 ? shared.alone : [...item.shared, shared];
    shared.members.add(item);
  }

  /** The item keeps the value that it has reached. */
  leave(item: Item, shared: SharedTs<Item>): void {
    if (!shared.members.delete(item)) return;
    this.separate(item);
    item.ownTs = timestampOf(item);
    item.shared = item.shared.filter((each) => each !== shared);
  }

  /** Makes the next `summarize` look at the item. */
  separate(item: Item): void {
    if (this.#separate.has(item)) return;
    this.#separate.add(item);
    for (const shared of item.shared) this.#count(shared, -1);
  }

  /** Every item is either among `separate`, or has the value of one of `shared`. */
  summarize(staysSeparate: (item: Item) => boolean = () => false) {
    for (const item of this.#separate) {
      const only = item.shared.length === 1 ? item.shared[0] : undefined;
      if (only === undefined || only.timestamp < item.ownTs || staysSeparate(item)) continue;
      this.#separate.delete(item);
      this.#count(only, 1);
    }
    return { separate: [...this.#separate], shared: [...this.#followers.keys()] };
  }

  #count(shared: SharedTs<Item>, change: 1 | -1): void {
    const count = (this.#followers.get(shared) ?? 0) + change;
    if (count === 0) this.#followers.delete(shared);
    else this.#followers.set(shared, count);
  }
}
