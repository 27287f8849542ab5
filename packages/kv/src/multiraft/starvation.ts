// Detects that this node is short of CPU time, and makes its followers wait longer for a leader that is.
// A garbage collection can silence such a leader for seconds, and its successor would get the same load.

import { noPeer, type PeerId } from "@sampan/raft";
import type { NodeHealth } from "./fitness.ts";
import type { Group } from "./group.ts";

/** The node is starved at this sum of missed ticks. One pause adds too little, however long it is. */
const starvedSum = 5;
const missedTicksMax = 2;
const sumMax = 10;
const decayPerTick = 0.2;
/** The follower of a starved leader counts only one in this many ticks. That lengthens no lease. */
const slowdown = 3;
/** It does so for this many ticks after the leader's last report. */
const patientTicks = 30;

type HealthOf = (group: Group, peer: PeerId) => NodeHealth | null;

export class Starvation {
  readonly #healthOf: HealthOf;
  readonly #patientUntil = new WeakMap<Group, number>();
  #ticks = 0;
  #missedSum = 0;

  constructor(healthOf: HealthOf) {
    this.#healthOf = healthOf;
  }

  get isStarved(): boolean {
    return this.#missedSum >= starvedSum;
  }

  tick(missedTicks: number): void {
    this.#ticks += 1;
    const sum = this.#missedSum + Math.min(missedTicks, missedTicksMax) - decayPerTick;
    this.#missedSum = Math.max(0, Math.min(sum, sumMax));
  }

  /** Returns true if the group must not get the current tick. */
  skipsTick(group: Group): boolean {
    const { leader, role } = group.node.status;
    if (role !== "follower" || leader === noPeer) return false;
    if (this.#healthOf(group, leader)?.isStarved === true) {
      this.#patientUntil.set(group, this.#ticks + patientTicks);
    }
    return this.#ticks < (this.#patientUntil.get(group) ?? 0) && this.#ticks % slowdown !== 0;
  }
}
