// Tells a store's own broken link to PD from an outage of PD, by what the other stores report. Time is
// counted in keepalive intervals of 0.3 s, so a paused process does not blame its link.

import { backoffMs } from "@sampan/env/backoff";
import type { PdLink } from "../../multiraft/fitness.ts";

/** PD is silent once a heartbeat has had no response for this long. */
const silentTicks = 4;
/** Longer than the interval of heartbeats, within which all stores notice an outage. */
const cutTicks = 12;
/** After an outage, a store needs up to a call's timeout and a backoff to find the PD leader. */
const cutTicksAfterOutage = 30;
/** A link that was cut must work for this long. Relapses double the time. */
const probationTicks = { firstMs: 20, maxMs: 1_000 };
/** After this long without a fault, earlier cuts no longer count. */
const relapseTicks = 2_000;

export class PdLinkMeter {
  #state: PdLink = "up";
  /** The age of the first heartbeat since PD's last response, or null if there is none. */
  #waitedTicks: number | null = null;
  #ticksUntilCut = cutTicks;
  /** For how long the link has worked since it was last cut. */
  #workedTicks = 0;
  #cuts = 0;

  get state(): PdLink {
    return this.#state;
  }

  /** Call this for every heartbeat. One that fails has no response. */
  sent(): void {
    this.#waitedTicks ??= 0;
  }

  responded(): void {
    this.#waitedTicks = null;
    this.#ticksUntilCut = cutTicks;
  }

  /** `others` are the links of the stores that this one hears. */
  tick(others: readonly (PdLink | undefined)[]): void {
    if (this.#waitedTicks !== null) this.#waitedTicks += 1;
    const isSilent = (this.#waitedTicks ?? 0) >= silentTicks;
    this.#state = isSilent ? this.#tickSilent(others) : this.#tickWorking();
  }

  #tickSilent(others: readonly (PdLink | undefined)[]): PdLink {
    const isPdUp = others.includes("up") || others.includes("probation");
    this.#ticksUntilCut = isPdUp ? this.#ticksUntilCut - 1 : cutTicksAfterOutage;
    if (this.#ticksUntilCut > 0) return "silent";
    if (this.#workedTicks > 0 || this.#cuts === 0) this.#cuts += 1;
    this.#workedTicks = 0;
    return "cut";
  }

  #tickWorking(): PdLink {
    this.#workedTicks += 1;
    if (this.#workedTicks >= relapseTicks) this.#cuts = 0;
    const isProven =
      this.#cuts === 0 || this.#workedTicks >= backoffMs(probationTicks, this.#cuts - 1);
    return isProven ? "up" : "probation";
  }
}
