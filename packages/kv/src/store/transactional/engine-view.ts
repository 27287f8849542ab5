// Prepares a snapshot read on the store's own thread: the view of the engine, and the locks to consider.
// Both must be made in the same tick.
// hot path

import type { Clock } from "@sampan/env";
import { dataKey } from "../../core/index.ts";
import type {
  EngineIterator,
  EngineReader,
  EngineSnapshot,
  Family,
  IterateOptions,
  Maybe,
  ReadRange,
  VisiblePage,
  VisibleRead,
} from "../../engine/engine.ts";
import { andFinally, andThen } from "../../engine/maybe.ts";
import { type Context, IsolationLevel } from "../../proto/kvrpcpb.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import type { HeldLocks } from "./held-locks.ts";
import type { HotRows, PageSource } from "./hot-rows.ts";
import { boundsOf, type ReadLocks, type SnapshotView } from "./snapshot-reader.ts";
import { countOf, type NameRuns, nameOf } from "./sorted-names.ts";
import { readVisiblePage } from "./visible-pages.ts";

/** A read of several ranges copies and sorts at most this many of their locked keys. */
const copiedLocksMax = 512;

export const noLocks: ReadLocks = { lockedKeys: [], resolvedLocks: [], committedLocks: [] };

export class EngineView implements SnapshotView {
  readonly #engine: EngineReader;
  readonly #clock: Clock;
  /** Null shows the latest state, and so is only for a read that makes a single call. */
  readonly snapshot: EngineSnapshot | null;
  readonly #hot: HotRows | null;
  /** The snapshot contains this write of `#hot`, and all before it. */
  readonly #write: number;

  /** With `hot`, the snapshot must have been taken in this tick. */
  constructor(
    engine: EngineReader,
    clock: Clock,
    snapshot: EngineSnapshot | null,
    hot: HotRows | null = null,
  ) {
    this.#hot = hot;
    this.#write = hot?.lastFinished ?? 0;
    this.#engine = engine;
    this.#clock = clock;
    this.snapshot = snapshot;
  }

  readVisible(read: VisibleRead, memory: Buffer): Maybe<VisiblePage> {
    if (this.#hot === null) return this.#readEngine(read, memory);
    const source: PageSource = {
      timestamp: read.readTs,
      write: this.#write,
      read: (part, into) => this.#readEngine(part, into),
    };
    return this.#hot.read(source, read, memory);
  }

  #readEngine(read: VisibleRead, memory: Buffer): Maybe<VisiblePage> {
    const engine = this.#engine;
    if (engine.readVisible !== undefined) return engine.readVisible(read, this.snapshot, memory);
    const snapshot = this.snapshot ?? engine.snapshot();
    const fill = () => readVisiblePage({ engine, snapshot }, read, memory.length);
    return andFinally(
      // Without a thread to wait for, a pause lets other work run.
      () => andThen(read.isBackground ? this.#clock.sleep(0) : undefined, fill),
      () => snapshot !== this.snapshot && snapshot.release(),
    );
  }

  get(family: "lock" | "default", key: Uint8Array): Maybe<Buffer | null> {
    return this.#engine.get(family, key, this.snapshot);
  }

  iterate(family: Family, options: Omit<IterateOptions, "snapshot">): EngineIterator {
    return this.#engine.iterate(family, { ...options, snapshot: this.snapshot });
  }

  /** Returns a token for reading the snapshot on another thread, or null if that is not possible. */
  share(): number | null {
    return this.snapshot && (this.#engine.shareSnapshot?.(this.snapshot) ?? null);
  }

  /** See `Engine.trackRead`. */
  trackRead(read: Promise<void>): void {
    this.#engine.trackRead?.(read);
  }

  release(): void {
    this.snapshot?.release();
  }
}

export function locksFor(
  held: HeldLocks,
  context: Context | null,
  ranges: readonly ReadRange[],
): ReadLocks {
  if (held.areNone || context?.isolationLevel === IsolationLevel.rc) return noLocks;
  const { resolvedLocks, committedLocks } = context ?? noLocks;
  return { lockedKeys: lockedKeysIn(held, ranges), resolvedLocks, committedLocks };
}

function lockedKeysIn(held: HeldLocks, ranges: readonly ReadRange[]): NameRuns | null {
  if (ranges.length === 0) return [];
  if (!ranges.every(isKeyRange)) return copyLockedKeys(held, ranges);
  // An index lookup has thousands of ranges, and usually few locks lie between them.
  const between = held.listWithin(boundsOf(spanOf(ranges)));
  if (ranges.length === 1 || (between !== null && countOf(between) <= copiedLocksMax))
    return between;
  return copyLockedKeys(held, ranges) ?? between;
}

/** Returns null if a range is crowded, or if the ranges that are not single keys have too many locks. */
function copyLockedKeys(held: HeldLocks, ranges: readonly ReadRange[]): NameRuns | null {
  const names: string[] = [];
  for (const range of ranges) {
    if (isKeyRange(range)) {
      const inside = held.listWithin(boundsOf(range));
      if (inside === null || names.length + countOf(inside) > copiedLocksMax) return null;
      for (const run of inside) names.push(...run);
    } else {
      const name = nameOf(dataKey(range));
      if (held.mayHaveName(name)) names.push(name);
    }
  }
  return names.length === 0 ? [] : [names.sort()];
}

function isKeyRange(range: ReadRange): range is KeyRange {
  return !(range instanceof Uint8Array);
}

/** Returns the smallest range that contains all the ranges. There must be at least one. */
export function spanOf(ranges: readonly KeyRange[]): KeyRange {
  let { start, end } = ranges[0] as KeyRange;
  for (const range of ranges) {
    if (Buffer.compare(range.start, start) < 0) start = range.start;
    if (end !== null && (range.end === null || Buffer.compare(range.end, end) > 0)) end = range.end;
  }
  return { start, end };
}
