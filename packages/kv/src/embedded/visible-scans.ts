// Provides `VisibleIterator`s, if the engine has them, and caches one for the next scan.
// hot path

import type { RowReader, VisibleIterator, VisibleOptions } from "../engine/engine.ts";
import { CachedIterator, type Opened } from "./cached-iterator.ts";
import type { EngineWriter } from "./engine-writer.ts";

export class VisibleScans {
  readonly #engine: RowReader;
  readonly #cached: CachedIterator<VisibleIterator>;

  constructor(engine: RowReader, writer: Pick<EngineWriter, "answered">) {
    this.#engine = engine;
    this.#cached = new CachedIterator(writer);
  }

  /**
   * The iterator must be returned with `give`. Returns null if the engine has no `iterateVisible`.
   */
  take(options: VisibleOptions): Opened<VisibleIterator> | null {
    const cached = this.#cached.take();
    if (cached !== null) {
      cached.iterator.aim(options);
      return cached;
    }
    const iterator = this.#engine.iterateVisible?.(options);
    return iterator === undefined ? null : this.#cached.opened(iterator);
  }

  give(opened: Opened<VisibleIterator>, hasFailed: boolean): void {
    this.#cached.give(opened, hasFailed);
  }

  /** See `CachedIterator.drop`. */
  drop(): void {
    this.#cached.drop();
  }
}
