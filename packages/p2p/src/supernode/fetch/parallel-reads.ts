// Adds range requests to a slow source read, for sources that limit the speed of each connection.
//
// The main read stays open and moves forwards, so clients can stream, and a signed URL that expires
// needs no new request. The other ranges are taken from the end backwards. The main read is
// therefore stopped only once, and little data is lost in flight.

import type { Clock } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import type { PieceIndex } from "../../core/index.ts";
import type { Cursor, ReadCursors, Span } from "./read-cursors.ts";

/** The number of connections doubles, up to this limit, while the speed grows by `gainMin`. */
const connectionsMax = 8;
const gainMin = 1.3;
const sampleMs = 500;
/** The pause after an attempt without gain. */
const backoff = { firstMs: 2_000, maxMs: Number.POSITIVE_INFINITY };
/** The intended duration of one range. */
const rangeMs = 4_000;
/** A read that will end sooner than this gets no more connections. */
const remainingMsMin = 1_000;
/** If the main read spends more of its time hashing and storing pieces, this node is the bottleneck. */
const storingShareMax = 0.45;
/** The same holds if a timer is later than this. */
const lateMsMax = 50;

export interface ParallelReadsDeps {
  readonly main: Cursor;
  readonly cursors: ReadCursors;
  readonly pieceBytes: number;
  /** Returns the bytes that all reads of the blob have received. */
  readonly receivedBytes: () => number;
  /** Returns true if the piece is missing and no other read than the main one will reach it. */
  readonly isFree: (piece: PieceIndex) => boolean;
  readonly supportsRanges: () => Promise<boolean>;
  /** Returns true if the limits on source reads allow another one now. */
  readonly hasRoom: () => boolean;
  /** Claims the span at once and reads it. Returns false on failure. */
  readonly read: (span: Span) => Promise<boolean>;
}

export class ParallelReads {
  readonly #clock: Clock;
  readonly #deps: ParallelReadsDeps;
  readonly #signal: AbortSignal;
  /** Numbers of connections, including the main read's. */
  #open = 1;
  #target = 1;
  #limit = connectionsMax;
  /** The speed of one connection. */
  #piecesPerMs = 0;

  /** `signal` aborts when the main read ends. Ranges that have begun still finish. */
  constructor(clock: Clock, deps: ParallelReadsDeps, signal: AbortSignal) {
    this.#clock = clock;
    this.#deps = deps;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    let attempt = 0;
    let sample = await this.#sample();
    while (!this.#signal.aborted) {
      const before = { ...sample, target: this.#target };
      const grows = sample.needsMore && (await this.#deps.supportsRanges());
      if (grows) this.#target = Math.min(2 * this.#target, this.#limit);
      this.#startRanges();
      sample = await this.#sample();
      if (!grows || sample.rate >= gainMin * before.rate) continue;
      // New connections need time for their handshakes and for TCP's slow start.
      sample = await this.#sample();
      if (sample.rate >= gainMin * before.rate) continue;
      this.#target = Math.min(before.target, this.#limit);
      await this.#sleep(backoffMs(backoff, attempt++));
      sample = await this.#sample();
    }
  }

  /** Measures the total speed, in pieces per millisecond. */
  async #sample(): Promise<{ readonly rate: number; readonly needsMore: boolean }> {
    const { main, cursors, pieceBytes, receivedBytes, hasRoom } = this.#deps;
    const start = { ms: this.#clock.monotonic(), bytes: receivedBytes() };
    await this.#sleep(sampleMs);
    const ms = Math.max(this.#clock.monotonic() - start.ms, 1);
    const rate = (receivedBytes() - start.bytes) / pieceBytes / ms;
    this.#piecesPerMs = rate / this.#open;
    const isSourceSlow = rate > 0 && ms < sampleMs + lateMsMax && !this.#isStoringSlow;
    const isLong = this.#freeEnd() - main.next > rate * remainingMsMin;
    const mayGrow = this.#target < this.#limit && !this.#signal.aborted && hasRoom();
    const isQueued = cursors.isWaitingSince(start.ms);
    return { rate, needsMore: isSourceSlow && isLong && mayGrow && !isQueued };
  }

  /** If so, data queues up in the socket, and stopping the main read would waste it. */
  get #isStoringSlow(): boolean {
    const { startedMs, storingMs, storingSince } = this.#deps.main;
    const now = this.#clock.monotonic();
    return storingMs + now - (storingSince ?? now) > storingShareMax * (now - startedMs);
  }

  #startRanges(): void {
    while (this.#open < this.#target && !this.#signal.aborted && this.#deps.hasRoom()) {
      const span = this.#nextRange();
      if (span === null) return;
      this.#open += 1;
      void this.#deps.read(span).then((succeeded) => {
        this.#open -= 1;
        // The source may limit the number of connections.
        if (!succeeded) this.#limit = this.#target = Math.max(this.#target - 1, 1);
        this.#startRanges();
      });
    }
  }

  /** Ranges shrink as they approach the main read, so that all reads end at about the same time. */
  #nextRange(): Span | null {
    const { main, isFree } = this.#deps;
    const end = this.#freeEnd();
    const left = end - main.next - 1;
    if (left <= this.#piecesPerMs * sampleMs) return null;
    const least = Math.min(this.#piecesPerMs * sampleMs, left / 2);
    const count = Math.min(this.#piecesPerMs * rangeMs, Math.max(left / connectionsMax, least));
    let first = end - 1;
    while (end - first < count && isFree(first - 1)) first--;
    return { first, end };
  }

  /** Returns the end of the last free piece ahead of the main read. */
  #freeEnd(): PieceIndex {
    const { main, isFree } = this.#deps;
    let { end } = main;
    while (end > main.next && !isFree(end - 1)) end--;
    return end;
  }

  async #sleep(ms: number): Promise<void> {
    await this.#clock.sleep(ms, this.#signal).catch(() => undefined);
  }
}
