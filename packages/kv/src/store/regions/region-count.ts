// Scans a region to measure it and find its split keys. All versions of a key, and its long values
// in the default CF, count as one unit. Of the locks, only those of pipelined transactions count.

import { type Clock, IoError } from "@sampan/env";
import {
  type ApiVersion,
  decodeLock,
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
/** An iterator keeps deleted rows and files on disk, so a scan reopens it after this long. */
const iteratorMsMax = 1_000;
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
  /** True if there are also rows of the other kind. */
  readonly isMixed?: boolean;
}

/**
 * Feeds keys to the split check until it has enough or the region ends. Returns the size scanned.
 */
export async function countRegion(
  { engine, clock }: CountDeps,
  { region, kind, signal }: { region: Region; kind: CountedKeys; signal: AbortSignal },
  check: Pick<SplitCheck, "add">,
): Promise<RegionSize> {
  const { lower, upper } = regionRange(region);
  const families: readonly Family[] = ["default", "write", "lock"];
  const cursors = families.map((family) => {
    const open = (from: Uint8Array) =>
      engine.iterate(family, { lower: from, upper, reverse: false, snapshot: null });
    return new Cursor(open, { lower, family, kind });
  });
  const total = { bytes: 0, rows: 0 };
  let current: { key: Buffer; bytes: number; rows: number } | null = null;
  let turnBegan = clock.monotonic();
  let openedMs = turnBegan;
  try {
    for (const cursor of cursors) await cursor.advance();
    for (let count = 1; !signal.aborted; count += 1) {
      const next = leastOf(cursors);
      if (next === null) break;
      if (next.isCounted) {
        if (current === null || !current.key.equals(next.key)) {
          if (current !== null && !check.add(current.key, current)) return total;
          current = { key: Buffer.from(next.key), bytes: 0, rows: 0 };
        }
        current.bytes += next.bytes;
        current.rows += next.rows;
        total.bytes += next.bytes;
        total.rows += next.rows;
      }
      const moved = next.advance();
      if (moved !== undefined) await moved;
      if (count % rowsPerTick === 0) {
        const pauseMs = Math.max(pauseMsMin, (clock.monotonic() - turnBegan) * pauseShare);
        const isOld = clock.monotonic() + pauseMs - openedMs > iteratorMsMax;
        if (isOld) for (const cursor of cursors) cursor.suspend();
        await clock.sleep(pauseMs);
        turnBegan = clock.monotonic();
        if (isOld) {
          openedMs = turnBegan;
          for (const cursor of cursors) await cursor.resume();
        }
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
  readonly #open: (from: Uint8Array) => EngineIterator;
  #rows: EngineIterator;
  #isOpen = true;
  /** The row at which a suspended cursor resumes. */
  #resumeAt: Buffer | null = null;
  readonly #family: Family;
  readonly #kind: CountedKeys;
  isAtEnd = false;
  /** A view that is valid until the next `advance`. */
  key: Buffer = prefix;

  constructor(
    open: (from: Uint8Array) => EngineIterator,
    { lower, family, kind }: { lower: Uint8Array; family: Family; kind: CountedKeys },
  ) {
    this.#open = open;
    this.#rows = open(lower);
    this.#family = family;
    this.#kind = kind;
  }

  get isCounted(): boolean {
    if (this.#family !== "lock" || this.#isRaw()) return true;
    const lock = decodeLock(this.#rows.value);
    return lock.ok && lock.value.generation > 0n;
  }

  get bytes(): number {
    return this.#rows.key.length + this.#rows.value.length;
  }

  /** A long value belongs to the version that references it, so it is not counted as a row. */
  get rows(): number {
    return this.#family !== "default" || this.#isRaw() ? 1 : 0;
  }

  advance(): Promise<void> | undefined {
    const next = this.#rows.next();
    if (next instanceof Promise) return next.then((isRow) => this.#take(isRow));
    this.#take(next);
    return undefined;
  }

  suspend(): void {
    this.#resumeAt = this.isAtEnd ? null : Buffer.from(this.#rows.key);
    this.close();
  }

  /** Moves to the row at which the cursor was suspended, or the next one if that is gone. */
  async resume(): Promise<void> {
    if (this.#resumeAt === null) return;
    this.#rows = this.#open(this.#resumeAt);
    this.#isOpen = true;
    await this.advance();
  }

  close(): void {
    if (this.#isOpen) this.#rows.close();
    this.#isOpen = false;
  }

  #take(isRow: boolean): void {
    this.isAtEnd = !isRow;
    if (!isRow) return;
    const key = this.#rows.key.subarray(prefix.length);
    const { apiVersion, isMixed, mode } = this.#kind;
    const isPlain = apiVersion !== "v2" && mode === "raw";
    const end = isPlain ? key.length : (encodedEnd(key, 0) ?? (isMixed ? key.length : null));
    if (end === null) throw new IoError("corrupt", `the key ${key.toString("hex")} is truncated`);
    this.key = key.subarray(0, end);
  }

  #isRaw(): boolean {
    const { apiVersion, mode } = this.#kind;
    return apiVersion === "v2" ? this.key[0] === rawStart : mode === "raw";
  }
}
