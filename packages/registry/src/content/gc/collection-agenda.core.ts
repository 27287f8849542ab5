// Schedules which key ranges (stretches) of a queue the collector reads next. A queue is in key
// order, which is only roughly time order: a process with a wrong clock inserts rows that are due
// years later, or were due long ago. So each stretch that was read gets its own time to be read
// again, and later stretches do not wait for it.
//
// A stretch is a range of keys, not a list of rows, so a row that commits late among rows that were
// already read is found with them.

/**
 * The keys after `after` (null: from the start) up to and including `through` (null: to the end).
 */
export interface Stretch {
  readonly after: Uint8Array | null;
  readonly through: Uint8Array | null;
}

export interface StretchFound {
  /** The last key that was read, or null if the stretch was read to its end. */
  readonly through: Uint8Array | null;
  /** When to read this part again, in monotonic milliseconds; Infinity if no row is waiting. */
  readonly dueMs: number;
}

interface Bound {
  readonly through: Uint8Array | null;
  dueMs: number;
}

/** Above this count adjacent stretches are merged. That bounds memory, but some are read early. */
export const stretchesMax = 4_096;

export class CollectionAgenda {
  /** Contiguous and in key order. The last stretch is always due. */
  #bounds: Bound[] = [{ through: null, dueMs: Number.NEGATIVE_INFINITY }];
  readonly #stretchesMax: number;

  constructor(stretchesAtMost: number = stretchesMax) {
    this.#stretchesMax = stretchesAtMost;
  }

  /** Returns the index of the first due stretch at or after `from`, or null. */
  next(from: number, nowMs: number): number | null {
    const index = this.#bounds.findIndex(({ dueMs }, at) => at >= from && dueMs <= nowMs);
    return index === -1 ? null : index;
  }

  stretch(index: number): Stretch {
    const after = this.#bounds[index - 1]?.through ?? null;
    return { after, through: this.#bounds[index]?.through ?? null };
  }

  /** Records the result of reading a stretch. Returns the index to pass to `next`. */
  note(index: number, { through, dueMs }: StretchFound): number {
    if (through !== null) {
      this.#bounds.splice(index, 0, { through, dueMs });
      return this.#bounds.length > this.#stretchesMax ? this.#join(index + 1) : index + 1;
    }
    const bound = this.#bounds[index];
    if (bound === undefined || bound.through === null) return index + 1;
    if (dueMs === Number.POSITIVE_INFINITY) {
      // Its keys belong to the next one now.
      this.#bounds.splice(index, 1);
      return index;
    }
    bound.dueMs = dueMs;
    return index + 1;
  }

  get size(): number {
    return this.#bounds.length;
  }

  /** Merges the stretches in pairs. Returns the new index of the stretch `index`. */
  #join(index: number): number {
    const joined: Bound[] = [];
    for (const [at, bound] of this.#bounds.entries()) {
      const before = joined.at(-1);
      if (at % 2 === 0 || before === undefined) joined.push(bound);
      else {
        const dueMs = Math.min(before.dueMs, bound.dueMs);
        joined[joined.length - 1] = { through: bound.through, dueMs };
      }
    }
    this.#bounds = joined;
    return index >> 1;
  }
}
