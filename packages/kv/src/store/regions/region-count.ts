// Scans a region to measure it and find its split keys. All versions of a key, and its long values
// in the default CF, count as one unit.

import { type Clock, IoError } from "@sampan/env";
import {
  type ApiVersion,
  encodedEnd,
  type Region,
  regionRange,
  type SplitCheck,
} from "../../core/index.ts";
import type { Engine, EngineIterator, Family } from "../../engine/engine.ts";
import type { RegionSize } from "./region-growth.ts";

/** About 1 ms of work, after which the scan yields to the event loop. */
const rowsPerTick = 500;
/**
 * Milliseconds of pause per millisecond of work. Clients notice no delay, and a region of 100 MB is
 * scanned in a minute.
 */
const pauseShare = 9;
const pauseMsMin = 1;
const prefix = Buffer.from("z");
/** In API V2, raw and transactional keys share a store, and raw keys start with this byte. */
const rawStart = "r".charCodeAt(0);

export interface CountDeps {
  readonly engine: Engine;
  readonly clock: Clock;
}

export interface CountedKeys {
  readonly apiVersion: ApiVersion;
  readonly mode: "raw" | "transactional";
}

/**
 * Feeds keys to the split check until it has enough or the region ends. Returns the size scanned.
 */
export async function countRegion(
  { engine, clock }: CountDeps,
  { region, kind, signal }: { region: Region; kind: CountedKeys; signal: AbortSignal },
  check: SplitCheck,
): Promise<RegionSize> {
  const bounds = { ...regionRange(region), reverse: false, snapshot: null };
  const families: readonly Family[] = ["default", "write"];
  const cursors = families.map(
    (family) => new Cursor(engine.iterate(family, bounds), family, kind),
  );
  const total = { bytes: 0, rows: 0 };
  let current: { key: Buffer; bytes: number; rows: number } | null = null;
  let turnBegan = clock.monotonic();
  try {
    for (const cursor of cursors) await cursor.advance();
    for (let count = 1; !signal.aborted; count += 1) {
      const next = leastOf(cursors);
      if (next === null) break;
      if (current === null || !current.key.equals(next.key)) {
        if (current !== null && !check.add(current.key, current)) return total;
        current = { key: Buffer.from(next.key), bytes: 0, rows: 0 };
      }
      current.bytes += next.bytes;
      current.rows += next.rows;
      total.bytes += next.bytes;
      total.rows += next.rows;
      const moved = next.advance();
      if (moved !== undefined) await moved;
      if (count % rowsPerTick === 0) {
        const turnMs = clock.monotonic() - turnBegan;
        await clock.sleep(Math.max(pauseMsMin, turnMs * pauseShare));
        turnBegan = clock.monotonic();
      }
    }
    if (current !== null) check.add(current.key, current);
    return total;
  } finally {
    for (const cursor of cursors) cursor.close();
  }
}

function leastOf(cursors: readonly Cursor[]): Cursor | null {
  let least: Cursor | null = null;
  for (const cursor of cursors) {
    if (cursor.isAtEnd) continue;
    if (least === null || Buffer.compare(cursor.key, least.key) < 0) least = cursor;
  }
  return least;
}

/** Iterates over one column family and gives each row's region key, without its timestamp. */
class Cursor {
  readonly #rows: EngineIterator;
  readonly #family: Family;
  readonly #kind: CountedKeys;
  isAtEnd = false;
  /** A view that is valid until the next `advance`. */
  key: Buffer = prefix;

  constructor(rows: EngineIterator, family: Family, kind: CountedKeys) {
    this.#rows = rows;
    this.#family = family;
    this.#kind = kind;
  }

  get bytes(): number {
    return this.#rows.key.length + this.#rows.value.length;
  }

  /** A long value belongs to the version that references it, so it is not counted as a row. */
  get rows(): number {
    return this.#family === "write" || this.#isRaw() ? 1 : 0;
  }

  advance(): Promise<void> | undefined {
    const next = this.#rows.next();
    if (next instanceof Promise) return next.then((isRow) => this.#take(isRow));
    this.#take(next);
    return undefined;
  }

  close(): void {
    this.#rows.close();
  }

  #take(isRow: boolean): void {
    this.isAtEnd = !isRow;
    if (!isRow) return;
    const key = this.#rows.key.subarray(prefix.length);
    const { apiVersion, mode } = this.#kind;
    const isPlain = apiVersion !== "v2" && mode === "raw";
    const end = isPlain ? key.length : encodedEnd(key, 0);
    if (end === null) throw new IoError("corrupt", `the key ${key.toString("hex")} is truncated`);
    this.key = key.subarray(0, end);
  }

  #isRaw(): boolean {
    const { apiVersion, mode } = this.#kind;
    return apiVersion === "v2" ? this.key[0] === rawStart : mode === "raw";
  }
}
