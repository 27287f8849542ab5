// The pieces of one blob that readers are waiting for. Adjacent ones share a request, and no piece is
// requested twice at once. A read begins in the call that asks for it, unless a limit is reached.

import type { Env, Timer } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { type PieceIndex, type PieceRun, PieceSet } from "../../core/index.ts";
import type { Span } from "./read-cursors.ts";
import { readsPerHostMax } from "./read-slots.ts";

/** Pieces that were left to another read are looked at again after this long, in case it is late. */
const recheckMs = 25;
const backoff = { firstMs: 100, maxMs: 5_000, jitter: 0.5 };

/** `later`: another read is about to store the piece. `leave`: the main read takes it over. */
export type Plan = "read" | "later" | "leave";

export interface WantedReadsDeps {
  readonly have: PieceSet;
  /** Returns false while no client's credential may be used. */
  mayRead(): boolean;
  plan(span: Span): Plan;
  /** Reads the span, or its start. Returns true if the read failed. */
  read(span: Span): Promise<boolean>;
  /** Returns true if the main read will get what a read here has failed to. */
  hasMainRead(): boolean;
}

export class WantedReads {
  readonly #env: Env;
  readonly #deps: WantedReadsDeps;
  readonly #signal: AbortSignal;
  /** The pieces that were asked for since `clear`. */
  #asked: PieceSet;
  /** The missing ones among them that are not in a read. */
  readonly #queued: PieceSet;
  readonly #reading = new Set<Span>();
  #timer: Timer | null = null;
  #failures = 0;
  /** Monotonic time before which no read begins. */
  #pausedUntil = 0;

  /** `signal` aborts when the swarm closes. */
  constructor(env: Env, deps: WantedReadsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    this.#asked = new PieceSet(deps.have.length);
    this.#queued = new PieceSet(deps.have.length);
    signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true });
  }

  /** True if the last read failed and pieces are still wanted. */
  get fails(): boolean {
    return this.#failures > 0 && this.#queued.count + this.#reading.size > 0;
  }

  add({ first, count }: PieceRun): void {
    for (let piece = first; piece < first + count; piece++) {
      this.#asked.add(piece);
      this.#queue(piece);
    }
    this.start();
  }

  /** Reads again the wanted pieces that the store has found corrupt. */
  repair(): void {
    if (this.#asked.count > 0) for (const piece of this.#asked) this.#queue(piece);
    this.start();
  }

  /** Ends the pause after a failure, because its cause is gone. */
  retry(): void {
    this.#pausedUntil = 0;
    this.start();
  }

  /** Forgets the pieces that no reader is waiting for any longer. */
  clear(): void {
    if (this.#asked.count + this.#queued.count === 0) return;
    this.#asked = new PieceSet(this.#asked.length);
    this.#drop({ first: 0, end: this.#queued.length });
  }

  start(): void {
    this.#timer?.cancel();
    if (this.#queued.count === 0 || this.#signal.aborted || !this.#deps.mayRead()) return;
    const pauseMs = this.#pausedUntil - this.#env.clock.monotonic();
    if (pauseMs > 0) {
      this.#startAfter(pauseMs);
      return;
    }
    let isDeferred = false;
    for (let span = this.#next(0); span !== null; span = this.#next(span.end)) {
      if (this.#reading.size >= readsPerHostMax) break;
      const plan = this.#deps.plan(span);
      if (plan === "later") isDeferred = true;
      else this.#drop(span);
      if (plan === "read") void this.#read(span);
    }
    if (isDeferred) this.#startAfter(recheckMs);
  }

  #queue(piece: PieceIndex): void {
    if (this.#deps.have.has(piece)) return;
    for (const { first, end } of this.#reading) if (first <= piece && piece < end) return;
    this.#queued.add(piece);
  }

  #startAfter(ms: number): void {
    this.#timer = this.#env.clock.timer(ms, () => this.start());
  }

  /** Returns the first run of queued pieces from this one on. */
  #next(from: PieceIndex): Span | null {
    const isQueued = (piece: PieceIndex): boolean => {
      if (this.#deps.have.has(piece)) this.#queued.delete(piece);
      return this.#queued.has(piece);
    };
    let first = from;
    while (first < this.#queued.length && !isQueued(first)) first++;
    let end = first;
    while (end < this.#queued.length && isQueued(end)) end++;
    return first === end ? null : { first, end };
  }

  #drop({ first, end }: Span): void {
    for (let piece = first; piece < end; piece++) this.#queued.delete(piece);
  }

  async #read(span: Span): Promise<void> {
    const { clock, random } = this.#env;
    this.#reading.add(span);
    const failed = await this.#deps.read(span);
    this.#reading.delete(span);
    const now = clock.monotonic();
    if (!failed) this.#failures = 0;
    else if (this.#deps.hasMainRead()) return this.start();
    // Reads that fail together count once.
    else if (now >= this.#pausedUntil) {
      this.#pausedUntil = now + backoffMs(backoff, this.#failures++, random.fraction());
    }
    for (let piece = span.first; piece < span.end; piece++) this.#queue(piece);
    this.start();
  }
}
