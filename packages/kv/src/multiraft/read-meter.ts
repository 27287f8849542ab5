// The slow score of one engine's reads. A node without leaders reads almost nothing, so a disk that was
// slow is probed, and stays on probation until the probes are fast.

import { IoError } from "@sampan/env";
import type { Engine } from "../engine/engine.ts";
import { DiskMeter, slowReadTicks } from "./disk-meter.ts";
import { isSlowScore } from "./slow-score.ts";

/** The time from the start of one probe to the next. It must be well below the shortest probation. */
const probeTicks = 10;

export class ReadMeter {
  readonly #engine: Engine;
  readonly #meter = new DiskMeter();
  #isProbing = false;
  #ticksSinceProbe = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  get score(): number {
    return this.#meter.score;
  }

  tick(): void {
    this.#meter.tickReads(this.#engine.oldestRead?.() ?? null);
    if (!isSlowScore(this.score)) return;
    this.#ticksSinceProbe += 1;
    // A probe never raises the score, so it moves no leader between disks that are all slow.
    if (this.#isProbing && this.#ticksSinceProbe >= slowReadTicks) this.#meter.restartProbation();
    if (!this.#isProbing && this.#ticksSinceProbe >= probeTicks) void this.#probe();
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    this.#ticksSinceProbe = 0;
    try {
      await this.#engine.probeReads?.();
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      this.#meter.restartProbation();
    } finally {
      this.#isProbing = false;
    }
  }
}
