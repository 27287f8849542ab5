// hot path
// Limits the memory of the scans and batch gets that are running. Their size is not known in advance, so
// each takes a place for its first page, and asks for more as it grows. One read at a time may exceed the
// limit. Any other that finds no room drops its rows, waits for that turn, and starts again.

import type { Clock } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Maybe } from "../engine/engine.ts";
import { andFinally, andThen } from "../engine/maybe.ts";
import type { Call } from "../rpc/handlers.ts";
import type { OverloadMeter } from "../rpc/overload-meter.ts";
import type { Rejected } from "./commands.ts";
import { type QueuedRequest, refuse } from "./queued-work.ts";
import { responseBytes } from "./response-size.ts";
import type { UnsentResponses } from "./unsent-responses.ts";

/** A read may hold this much without asking. */
export const pageBytes = 256 * 1024;
const placesMin = 32;
/** Further reads get ServerIsBusy. */
const placeWaitersMax = 4096;
/** Beyond either limit, a read that needs the turn gets ServerIsBusy. */
const waitingMax = 1024;
const waitMsMax = 20_000;

type Read<Reply> = (call: Call) => Maybe<Reply>;

export class ReadMemory {
  readonly #clock: Clock;
  readonly #unsent: UnsentResponses;
  readonly #meter: OverloadMeter;
  readonly #places: Semaphore;
  readonly #turn = new Semaphore(1);
  #freeBytes: number;

  constructor(clock: Clock, unsent: UnsentResponses, meter: OverloadMeter) {
    this.#clock = clock;
    this.#unsent = unsent;
    this.#meter = meter;
    this.#freeBytes = unsent.bytesMax;
    const places = Math.max(placesMin, unsent.bytesMax / pageBytes);
    // A region that is stuck leaves places for the others.
    this.#places = new Semaphore(places, { perKeyMax: places / 2 });
  }

  /** May call `read` twice. A read that is served from memory needs no promise. */
  run<Reply extends object>(
    { context }: Pick<QueuedRequest, "context">,
    call: Call,
    read: Read<Reply>,
  ): Maybe<Reply | Rejected> {
    const places = this.#places;
    const key = String(context?.regionId);
    let first: Maybe<Reply | null>;
    if (places.hasRoom(1, key)) {
      const reply = this.#attempt(call, read);
      first = reply instanceof Promise ? places.run(1, () => reply, { key }) : reply;
    } else if (places.waiting >= placeWaitersMax) {
      this.#meter.count("memory");
      return refuse("memory");
    } else {
      first = places.run(1, async () => (call.signal.aborted ? null : this.#attempt(call, read)), {
        key,
      });
    }
    return andThen<Reply | null, Reply | Rejected>(
      first,
      (reply) => reply ?? this.inTurn(call, read),
    );
  }

  /** Counts the response to a get if its value is long. Returns false if it has found no room. */
  admitValue(call: Call, { value }: { readonly value?: Uint8Array }): boolean {
    return (
      value === undefined ||
      value.length <= pageBytes ||
      this.#unsent.admit(call.outbox, value.length)
    );
  }

  /** Returns null if the response has found no room. */
  #attempt<Reply extends object>(call: Call, read: Read<Reply>): Maybe<Reply | null> {
    const { outbox } = call;
    let state: "sharing" | "in-turn" | "over" = "sharing";
    let takenBytes = 0;
    const mayHold = (bytes: number): boolean => {
      if (state !== "sharing" || bytes <= pageBytes + takenBytes) return state !== "over";
      const more = bytes - takenBytes;
      if (!this.#unsent.hasRoom(outbox)) state = "over";
      else if (more <= this.#freeBytes) {
        this.#freeBytes -= more;
        takenBytes += more;
      } else if (this.#turn.hasRoom()) {
        void this.#turn.acquire();
        state = "in-turn";
      } else state = "over";
      return state !== "over";
    };
    const admit = (reply: Reply) =>
      state !== "over" && this.#unsent.admit(outbox, responseBytes(reply)) ? reply : null;
    return andFinally(
      () => andThen(read(new MeteredCall(call, mayHold)), admit),
      () => {
        this.#freeBytes += takenBytes;
        if (state === "in-turn") this.#turn.release();
        // A handler may run on after its region has lost its leader and the client has had its error.
        state = "over";
      },
    );
  }

  /** Runs a read that has found no room, once there is some. */
  async inTurn<Reply extends object>(call: Call, read: Read<Reply>): Promise<Reply | Rejected> {
    if (!(await this.#takeTurn(call))) {
      const refusal = call.signal.aborted ? "cancelled" : "memory";
      this.#meter.count(refusal);
      return refuse(refusal);
    }
    try {
      // Reads from the cache would otherwise follow each other without a turn of the event loop.
      await this.#clock.sleep(0);
      const reply = await read(call);
      this.#unsent.watch(call.outbox, responseBytes(reply));
      return reply;
    } finally {
      this.#turn.release();
    }
  }

  async #takeTurn({ outbox, signal }: Call): Promise<boolean> {
    if (signal.aborted || this.#turn.waiting + this.#unsent.waitingOn(outbox) >= waitingMax)
      return false;
    const over = new AbortController();
    const giveUp = () => over.abort();
    const timer = this.#clock.timer(waitMsMax, giveUp);
    signal.addEventListener("abort", giveUp);
    try {
      await this.#unsent.acquire(this.#turn, outbox, over.signal);
      return true;
    } catch (error) {
      if (over.signal.aborted) return false;
      throw error;
    } finally {
      timer.cancel();
      signal.removeEventListener("abort", giveUp);
    }
  }
}

/** It does not copy the signal, because a unary call creates that on first use. */
class MeteredCall implements Call {
  readonly #call: Call;
  readonly mayHold: Call["mayHold"];

  constructor(call: Call, mayHold: Call["mayHold"]) {
    this.#call = call;
    this.mayHold = mayHold;
  }

  get signal(): AbortSignal {
    return this.#call.signal;
  }
}
