// Point reads through one cached iterator, which is reopened only after a write.

import {
  dataRange,
  PointGet,
  type Timestamp,
  timestampBytes,
  type VisibleRow,
  versionKey,
} from "../core/index.ts";
import type { Engine, EngineIterator, Maybe } from "../engine/engine.ts";
import type { Key } from "../txn/txn.ts";
import { CachedIterator, type Opened } from "./cached-iterator.ts";
import type { EngineWriter } from "./engine-writer.ts";
import { isPending, malformed, walkRows } from "./version-reads.ts";

const all = dataRange(Buffer.alloc(0), null);

export class PointReader {
  readonly #engine: Engine;
  readonly #cached: CachedIterator<EngineIterator>;

  constructor(engine: Engine, writer: EngineWriter) {
    this.#engine = engine;
    this.#cached = new CachedIterator(writer);
  }

  /** Returns the key's visible row at `readTs`, or null if it has no value. */
  read(key: Key, readTs: Timestamp): Maybe<VisibleRow | null> {
    const opened = this.#take();
    const { iterator } = opened;
    const newest = versionKey(key, readTs);
    // Most keys that miss the value cache have no record, and need no search.
    let search: PointGet | undefined;
    const visit = (): boolean => {
      if (!isVersionOfSameKey(iterator.key, newest)) return false;
      search ??= new PointGet(key, readTs, {});
      const step = search.step(iterator.value);
      if (step === "malformed") throw malformed(iterator.key);
      return step === "next";
    };
    const end = (): VisibleRow | null => {
      this.#cached.give(opened, false);
      return search?.row ?? null;
    };
    const fail = (error: unknown): never => {
      this.#cached.give(opened, true);
      throw error;
    };
    let walking: Maybe<void>;
    try {
      iterator.seek(newest);
      walking = walkRows(iterator, visit);
    } catch (error) {
      return fail(error);
    }
    return isPending(walking) ? walking.then(end, fail) : end();
  }

  /** See `CachedIterator.drop`. */
  drop(): void {
    this.#cached.drop();
  }

  #take(): Opened<EngineIterator> {
    const cached = this.#cached.take();
    if (cached !== null) return cached;
    const bounds = { ...all, reverse: false, snapshot: null };
    return this.#cached.opened(this.#engine.iterate("write", bounds));
  }
}

function isVersionOfSameKey(a: Buffer, b: Buffer): boolean {
  if (a.length !== b.length) return false;
  // Neighbouring keys differ near their ends, so this is faster than a call to `compare`.
  for (let at = a.length - timestampBytes - 1; at >= 0; at--) if (a[at] !== b[at]) return false;
  return true;
}
