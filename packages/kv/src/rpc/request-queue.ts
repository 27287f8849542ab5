// hot path
// Decides when a client's request starts, so that overload slows a node and does not stop it (ADR 0054).
//
// Requests start in slices of time. Between two slices the event loop turns, which runs Raft's
// messages, ticks and finished writes. A request that cannot start waits in a lane, and the lanes take
// turns. A request is refused only before it has started, so a refusal always means that nothing happened.

import type { Clock, Env } from "@sampan/env";
import type { Call } from "./handlers.ts";
import { OverloadMeter, type Refusal } from "./overload-meter.ts";
import { RequestLane } from "./request-lane.ts";
import { type Account, RequestMemory } from "./request-memory.ts";

export interface Work<Reply> {
  /**
   * - `finishing` work releases what others wait for. It starts first, and is never refused.
   * - `continuing` work also starts first, but must fit in the memory limit.
   * - `new` work is also refused if it waits for too long.
   */
  readonly stage: "finishing" | "continuing" | "new";
  /** The Raft group that the work writes to, or null. Work that may wait for a client must name none. */
  readonly group: number | null;
  readonly mayWaitForLock?: boolean;
  readonly bytes: number;
  /** How long the client waits for the response, or 0 if that is unknown. */
  readonly timeoutMs: number | bigint;
  readonly call: Call;
  readonly run: () => Reply | Promise<Reply>;
  readonly refuse: (refusal: Refusal) => Reply | Promise<Reply>;
}

interface Waiting {
  readonly work: Work<unknown>;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The arrival on the monotonic clock, and on `#runningMs`. */
  readonly arrivedMs: number;
  readonly queuedMs: number;
}

type Lane = RequestLane<Waiting>;

const sliceMs = 10;
/** Much of a request's work runs in microtasks. They get a turn after this many starts, and so are timed. */
const startsPerYield = 32;
/** A longer turn of the event loop counts as this long, because the process may have been paused. */
const turnMsMax = 500;
/** If turns take longer than this on average, the process lacks CPU time. */
const starvedTurnMs = 50;
/** A lane that is this far behind serves its newest requests first, whose clients still wait. */
const behindMs = 1_000;
/** This is just below the timeout of Sampan's client. An earlier refusal would only bring more retries. */
export const waitMsMax = 4_000;
/** A flood ends after a period of this length in which its lane has refused nothing. */
const floodMs = 2_000;
/** Streams stop reading when a turn has taken this long, because decoding takes time too. */
const readingMsMax = 200;

/** Lock holders share no account with the requests that wait for them, or with new writes. */
function accountOf({ group, mayWaitForLock, stage }: Work<unknown>): Account {
  if (stage === "finishing") return stage;
  if (group === null) return mayWaitForLock === true ? "locks" : "other";
  return stage === "continuing" ? -group : group;
}

export class RequestQueue {
  readonly meter: OverloadMeter;
  readonly #clock: Clock;
  readonly #urgent: Lane = new RequestLane(null);
  readonly #shared: Lane = new RequestLane(null);
  /** Each group has a lane while it has writes, so that a slow group does not hold up the others. */
  readonly #groups = new Map<number, Lane>();
  /** The lanes in which new work waits, in the order of their turns. */
  readonly #backlog = new Set<Lane>();
  /** These lanes take no request while they are full. */
  readonly #flooded = new Set<Lane>();
  readonly #memory = new RequestMemory();
  /** The monotonic start of the current slice, or null if there is none. */
  #sliceStartMs: number | null = null;
  #sliceMs = sliceMs;
  /** A clock that leaves out pauses of the process. It runs while requests wait. */
  #runningMs = 0;
  /** The latest reading of the monotonic clock. */
  #nowMs = 0;
  #meanTurnMs = 0;
  #isDraining = false;

  constructor(env: Env) {
    this.meter = new OverloadMeter(env);
    this.#clock = env.clock;
  }

  /** Runs the work now or later, or refuses it. Work that starts at once needs no promise. */
  submit<Reply>(work: Work<Reply>): Reply | Promise<Reply> {
    if (work.stage !== "finishing" && !this.#memory.hasRoom(accountOf(work))) {
      return this.#refuse(work, "memory");
    }
    const lane = this.#laneOf(work);
    if (this.#sheds(lane)) return this.#refuse(work, "wait");
    if (this.#hasTime() && lane.length === 0 && lane.hasRoom()) return this.#start(lane, work);
    this.#memory.hold(accountOf(work), work.bytes);
    if (lane !== this.#urgent) this.#backlog.add(lane);
    return new Promise<unknown>((resolve, reject) => {
      const arrivedMs = this.#clock.monotonic();
      lane.push({ work, resolve, reject, arrivedMs, queuedMs: this.#runningMs });
    }) as Promise<Reply>;
  }

  /** Returns true if new work for the group must be refused at once. */
  sheds(group: number | null): boolean {
    const lane = group === null ? this.#shared : this.#groups.get(group);
    return lane !== undefined && this.#sheds(lane);
  }

  /** Returns null if a stream may read on, and otherwise a promise for the next turn of the event loop. */
  pauseReading(): Promise<void> | null {
    const startMs = this.#sliceStartMs;
    if (startMs === null || this.#clock.monotonic() - startMs < readingMsMax) return null;
    return this.#clock.sleep(0);
  }

  #sheds(lane: Lane): boolean {
    if (!this.#flooded.has(lane) || !lane.isFull) return false;
    lane.hasShed = true;
    return true;
  }

  #markFlooded(lane: Lane): void {
    this.#flooded.add(lane);
    lane.hasShed = false;
    this.#clock.timer(floodMs, () => {
      if (lane.hasShed) return this.#markFlooded(lane);
      this.#flooded.delete(lane);
      lane.isStarved = false;
      this.#forgetIfIdle(lane);
    });
  }

  #laneOf({ group, stage }: Work<unknown>): Lane {
    if (stage !== "new") return this.#urgent;
    if (group === null) return this.#shared;
    let lane = this.#groups.get(group);
    if (lane === undefined) {
      lane = new RequestLane(group);
      this.#groups.set(group, lane);
    }
    return lane;
  }

  /** Begins a slice if there is none. Only its timer ends it, which proves that the loop has turned. */
  #hasTime(): boolean {
    const nowMs = this.#clock.monotonic();
    this.#nowMs = nowMs;
    if (this.#sliceStartMs === null) {
      this.#sliceStartMs = nowMs;
      this.#clock.timer(sliceMs, () => this.#endSlice(nowMs));
    }
    return nowMs - this.#sliceStartMs <= this.#sliceMs;
  }

  #endSlice(startMs: number): void {
    this.#sliceStartMs = null;
    const turnMs = this.#clock.monotonic() - startMs;
    this.#runningMs += Math.min(turnMs, turnMsMax);
    this.#meanTurnMs += (Math.min(turnMs, turnMsMax) - this.#meanTurnMs) / 8;
    // If reading and refusing make the turns long, useful work must still get its part of each.
    const shareMs = this.meter.isOverloaded ? Math.min(turnMs / 2, readingMsMax / 2) : 0;
    this.#sliceMs = Math.max(sliceMs, shareMs);
    const isStarved = this.#meanTurnMs > starvedTurnMs;
    for (const lane of this.#flooded) lane.isStarved = isStarved;
    for (const lane of this.#backlog) {
      // A starved lane is slower than the least rate that `backlogMs` assumes.
      const backlogMsMax = isStarved ? waitMsMax / 2 : waitMsMax;
      const isFlooded = this.#delayMs(lane) > behindMs && lane.backlogMs > backlogMsMax;
      if (isFlooded && !this.#flooded.has(lane)) this.#markFlooded(lane);
      while (this.#delayMs(lane) > waitMsMax || (isFlooded && lane.isFull))
        this.#settle(lane, lane.takeOldest(), "wait");
      if (lane.length === 0) this.#backlog.delete(lane);
    }
    if (this.#urgent.length > 0 || this.#backlog.size > 0) void this.#drain();
  }

  #delayMs({ oldest }: Lane): number {
    return oldest === null ? 0 : this.#runningMs - oldest.queuedMs;
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return;
    this.#isDraining = true;
    for (let starts = 0; ; starts += 1) {
      if (starts % startsPerYield === 0) await null;
      if (!this.#hasTime() || !this.#startNext()) break;
    }
    this.#isDraining = false;
  }

  /** Returns false if no request can start. */
  #startNext(): boolean {
    if (this.#urgent.length > 0) {
      const waiting = this.#urgent.takeOldest();
      this.#settle(this.#urgent, waiting, this.#whyUnwanted(waiting));
      return true;
    }
    for (const lane of this.#backlog) {
      if (!lane.hasRoom()) continue;
      const waiting = this.#delayMs(lane) > behindMs ? lane.takeNewest() : lane.takeOldest();
      if (lane.length === 0 || this.#backlog.size > 1) this.#backlog.delete(lane);
      if (lane.length > 0) this.#backlog.add(lane);
      this.#settle(lane, waiting, this.#whyUnwanted(waiting));
      return true;
    }
    return false;
  }

  #whyUnwanted({ arrivedMs, work }: Waiting): Refusal | null {
    if (work.stage === "finishing") return null;
    if (work.call.signal.aborted) return "cancelled";
    const timeoutMs = Number(work.timeoutMs);
    return timeoutMs > 0 && this.#clock.monotonic() - arrivedMs > timeoutMs ? "expired" : null;
  }

  /** Starts or refuses a request that has left its lane. */
  #settle(lane: Lane, { reject, resolve, work }: Waiting, refusal: Refusal | null): void {
    this.#memory.release(accountOf(work), work.bytes);
    try {
      resolve(refusal === null ? this.#start(lane, work) : this.#refuse(work, refusal));
    } catch (error) {
      reject(error);
    }
    this.#forgetIfIdle(lane);
  }

  #refuse<Reply>(work: Work<Reply>, refusal: Refusal): Reply | Promise<Reply> {
    this.meter.count(refusal);
    return work.refuse(refusal);
  }

  #start<Reply>(lane: Lane, work: Work<Reply>): Reply | Promise<Reply> {
    const reply = work.run();
    lane.begin();
    if (!(reply instanceof Promise)) {
      lane.end(this.#nowMs);
      this.#forgetIfIdle(lane);
      return reply;
    }
    const { bytes } = work;
    const account = accountOf(work);
    this.#memory.hold(account, bytes);
    const end = () => {
      this.#memory.release(account, bytes);
      lane.end(this.#nowMs);
      if (lane.length > 0) void this.#drain();
      else this.#forgetIfIdle(lane);
    };
    reply.then(end, end);
    return reply;
  }

  #forgetIfIdle(lane: Lane): void {
    if (lane.group !== null && lane.isIdle && !this.#flooded.has(lane))
      this.#groups.delete(lane.group);
  }
}
