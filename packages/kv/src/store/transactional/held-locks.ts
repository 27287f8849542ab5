// hot path
// The in-memory set of keys that may be locked. Every lock write passes through here and most keys
// have no lock, so most commands and scans can skip the lock CF.
//
// The set contains every lock that a reader can see in the engine: a key is added before its lock
// is written, and removed once the lock's deletion is on disk. A failed write may leave an extra
// key, which only costs a lookup.

import type { DataRange } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";

/** Memory limit for the set. Beyond it, every lock is read from the engine until `recover`. */
const bytesMax = 16 * 1024 * 1024;
/** The overhead per entry. */
const entryBytes = 64;
/** `recover` gives up beyond this many locks, so that it stays cheap while it cannot succeed. */
const recoveredMax = 4_096;

export class HeldLocks {
  /** The data keys. It is null before `read` and after the limit was exceeded. */
  #names: Set<string> | null = null;
  #bytes = 0;
  /** During `recover`, whether each key that has changed since is locked. */
  #changes: Map<string, boolean> | null = null;

  /** Must be awaited before the first write. */
  async read(engine: Engine): Promise<void> {
    this.#use(await readNames(engine, (_, bytes) => bytes <= bytesMax));
  }

  /**
   * Builds the set again if it has exceeded its limit and few locks are left, as after a large
   * transaction. `flushWrites` must resolve once the engine shows all writes that started before.
   */
  async recover(engine: Engine, flushWrites: () => Promise<void>): Promise<void> {
    if (this.#names !== null) return;
    const changes = new Map<string, boolean>();
    this.#changes = changes;
    try {
      await flushWrites();
      const names = await readNames(engine, (count) => count <= recoveredMax);
      if (names === null || this.#changes === null) return;
      for (const [name, isLocked] of changes) {
        if (isLocked) names.add(name);
        else names.delete(name);
      }
      this.#use(names);
    } finally {
      this.#changes = null;
    }
  }

  #use(names: Set<string> | null): void {
    this.#names = names;
    this.#bytes = 0;
    for (const name of names ?? []) this.#bytes += name.length + entryBytes;
  }

  #noteChange(dataKey: Buffer, isLocked: boolean): void {
    if (this.#changes === null) return;
    this.#changes.set(nameOf(dataKey), isLocked);
    if (this.#changes.size > recoveredMax) this.#changes = null;
  }

  /** True if no key is locked. This also holds for a snapshot that is taken in the same tick. */
  get areNone(): boolean {
    return this.#names !== null && this.#names.size === 0;
  }

  /** Returns the data keys that may be locked, or null if there are more than `countMax`. */
  list(countMax: number): Buffer[] | null {
    if (this.#names === null || this.#names.size > countMax) return null;
    return Array.from(this.#names, (name) => Buffer.from(name, "latin1"));
  }

  /** Like `list`, for the data keys in a range, which it sorts. `countMax` applies to all keys. */
  listWithin({ lower, upper }: DataRange, countMax: number): Buffer[] | null {
    if (this.#names === null || this.#names.size > countMax) return null;
    if (this.#names.size === 0) return [];
    // The names compare like their bytes, and far more cheaply.
    const [from, to] = [nameOf(lower), nameOf(upper)];
    const inside: string[] = [];
    for (const name of this.#names) if (name >= from && name < to) inside.push(name);
    return inside.sort().map((name) => Buffer.from(name, "latin1"));
  }

  /** Returns false only if the key has no lock now. `dataKey` is the key in the engine. */
  mayHave(dataKey: Buffer): boolean {
    if (this.#names === null) return true;
    return this.#names.size > 0 && this.#names.has(nameOf(dataKey));
  }

  /** Must be called in the tick in which the lock is written. */
  add(dataKey: Buffer): void {
    this.#noteChange(dataKey, true);
    if (this.#names === null) return;
    const before = this.#names.size;
    this.#names.add(nameOf(dataKey));
    if (this.#names.size > before) this.#bytes += dataKey.length + entryBytes;
    if (this.#bytes > bytesMax) this.#names = null;
  }

  /** Must be called once the deletion is on disk, and before the key's latch is released. */
  delete(dataKey: Buffer): void {
    this.#noteChange(dataKey, false);
    if (this.#names === null || this.#names.size === 0) return;
    if (this.#names.delete(nameOf(dataKey))) this.#bytes -= dataKey.length + entryBytes;
  }
}

/** Returns the keys of all locks, or null as soon as they do not fit. */
async function readNames(
  engine: Engine,
  fits: (count: number, bytes: number) => boolean,
): Promise<Set<string> | null> {
  const names = new Set<string>();
  const all = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };
  const locks = engine.iterate("lock", { ...all, keysOnly: true });
  try {
    for (let bytes = 0; await locks.next(); ) {
      names.add(nameOf(locks.key));
      bytes += locks.key.length + entryBytes;
      if (!fits(names.size, bytes)) return null;
    }
    return names;
  } finally {
    locks.close();
  }
}

function nameOf(key: Buffer): string {
  return key.toString("latin1");
}
