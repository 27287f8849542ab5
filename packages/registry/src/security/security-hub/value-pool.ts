// Keeps one copy of values that many images have in common, and estimates the memory that they take.

import { hash } from "node:crypto";

export interface Pooled<Value> {
  /** Stands for the value in the keys of the values that contain it. */
  readonly serial: number;
  readonly value: Value;
}

/** A map entry and two small objects. */
const entryBytes = 200;
const referenceBytes = 8;

export class ValuePool {
  readonly #values = new Map<string, Pooled<unknown>>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** `identity` is JSON that determines the value. Its first item names the kind of value. */
  share<Value>(identity: readonly unknown[], create: () => Value): Pooled<Value> {
    const key = JSON.stringify(identity);
    // The value holds the same text as its key.
    return this.#find(key, 2 * key.length, create);
  }

  shareList<Value>(items: readonly Pooled<Value>[]): Pooled<readonly Value[]> {
    const key = hash(
      "sha256",
      Uint32Array.from(items, ({ serial }) => serial),
      "base64",
    );
    return this.#find(key, referenceBytes * items.length, () => items.map(({ value }) => value));
  }

  #find<Value>(key: string, bytes: number, create: () => Value): Pooled<Value> {
    return this.#values.getOrInsertComputed(key, () => {
      this.#bytes += entryBytes + bytes;
      return { serial: this.#values.size, value: create() };
    }) as Pooled<Value>;
  }
}

/** Calls `compute` once for each object, which makes a search pay once for a value that images share. */
export function oncePerObject<Key extends object, Value>(
  compute: (key: Key) => Value,
): (key: Key) => Value {
  const results = new WeakMap<Key, Value>();
  return (key) => results.getOrInsertComputed(key, compute);
}
