// Remembers when transactional keys last changed without a transaction: by an import, the deletion of a
// range, or a forced recovery. The feed cannot show such a change, so a log of the feed must end there.
//
// The write carries a mark without a time, because only a timestamp from after the write tells which
// full backups have it. Each store then dates its own copy of the mark. Raft snapshots carry it too.

import { type Clock, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Timestamp } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { awaitEarlierWrites } from "../garbage-index.ts";
import { deleteBypass, putBypass, readBypasses, undated } from "../store-records.ts";

type FetchTime = () => Promise<Timestamp>;

/** The pause between two attempts to date the mark. */
const pauseMs = 200;

export class Bypasses {
  readonly #clock: Clock;
  readonly #engine: Engine;
  #isDue = false;
  #wake: () => void = () => undefined;

  constructor(clock: Clock, engine: Engine) {
    this.#clock = clock;
    this.#engine = engine;
  }

  /** Call it in the tick in which a mark is submitted to the engine. */
  note(): void {
    this.#isDue = true;
    this.#wake();
  }

  /** Returns a timestamp from after the last bypass that the engine shows, or 0 if there was none. */
  async last(fetchTime: FetchTime): Promise<Timestamp> {
    const last = (await readBypasses(this.#engine, null)).at(-1) ?? 0n;
    if (last !== undated) return last;
    // The store may have restarted before it dated the mark.
    this.#wake();
    return fetchTime();
  }

  /** Dates new marks until the signal is aborted. */
  async run(fetchTime: FetchTime, signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    while (!signal.aborted) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      if (!this.#isDue) await woken;
      if (signal.aborted) return;
      await this.#date(fetchTime).catch((error: unknown) => {
        if (!(error instanceof IoError) && !signal.aborted) throw error;
        this.#isDue = true;
      });
      await sleepUnlessAborted(this.#clock, pauseMs, signal);
    }
  }

  /** Leaves only the latest mark. */
  async #date(fetchTime: FetchTime): Promise<void> {
    this.#isDue = false;
    await awaitEarlierWrites(this.#engine);
    const marks = await readBypasses(this.#engine, null);
    const last = marks.at(-1);
    const timestamp = last === undated ? await fetchTime() : last;
    // A mark that came meanwhile needs a later timestamp.
    if (this.#isDue || timestamp === undefined) return;
    const batch = createWriteBatch();
    for (const mark of marks) deleteBypass(batch, mark);
    putBypass(batch, timestamp);
    await this.#engine.write(batch, { sync: false });
  }
}
