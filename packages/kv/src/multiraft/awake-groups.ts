// The groups that are awake, and the queue of those that must wake. After a restart, or when another node
// fails or returns, that can be thousands. They wake at a limited pace, because elections that compete
// for the CPU all time out. A request wakes its group at once, and so passes the queue.

import type { Clock } from "@sampan/env";
import type { Group } from "./group.ts";

const wakesPerTickDefault = 64;
/** The queue pauses while the groups of this many ticks are still awake. */
const windowTicks = 32;
/** A group that stays awake for longer, as under load, no longer holds up the queue. */
const turnMsMax = 10_000;
/**
 * A node that seems down may only not know that it shares a group with this one. So now and then, one
 * group that has hibernated for long without all its peers tries again.
 */
const retryIntervalMs = 2_000;
const retryAfterMs = 30_000;

export class AwakeGroups {
  readonly #clock: Clock;
  readonly #wakesPerTick: number;
  readonly #awake = new Set<Group>();
  #queue = new Set<Group>();
  /** These two are in the order of `Hibernation.changedMs`. */
  readonly #woken = new Set<Group>();
  readonly #unsettled = new Set<Group>();
  #retriedMs = 0;

  constructor(clock: Clock, wakesPerTick = wakesPerTickDefault) {
    this.#clock = clock;
    this.#wakesPerTick = wakesPerTick;
  }

  get groups(): ReadonlySet<Group> {
    return this.#awake;
  }

  get queueLength(): number {
    return this.#queue.size;
  }

  /** True if more groups are awake than one tick wakes. */
  get areMany(): boolean {
    return this.#awake.size > this.#wakesPerTick;
  }

  /** Call it when a group is opened, wakes or begins to hibernate. */
  update(group: Group): void {
    const { hibernation } = group;
    this.delete(group);
    if (!hibernation.isHibernating) this.#awake.add(group);
    else if (hibernation.hasWork) this.#queue.add(group);
    else if (!hibernation.isSettled) this.#unsettled.add(group);
  }

  delete(group: Group): void {
    for (const set of [this.#awake, this.#queue, this.#woken, this.#unsettled]) set.delete(group);
  }

  /**
   * Rebuilds the queue after a node has failed or returned. The groups that were used last come first,
   * because some clients wait for PD to name a new leader, and ask no other peer.
   */
  review(all: Iterable<Group>): void {
    const due = [...all].filter(
      ({ hibernation }) => hibernation.isHibernating && hibernation.hasWork,
    );
    this.#queue = new Set(due.sort((a, b) => b.hibernation.changedMs - a.hibernation.changedMs));
  }

  /** Wakes the next groups. A node that has missed ticks is busy, and wakes fewer. */
  tick(missedTicks: number): void {
    const nowMs = this.#clock.monotonic();
    for (const group of this.#woken) {
      if (nowMs - group.hibernation.changedMs < turnMsMax) break;
      this.#woken.delete(group);
    }
    const room = windowTicks * this.#wakesPerTick - this.#woken.size;
    let left = Math.min(room, this.#wakesPerTick / (1 + missedTicks));
    for (const group of this.#queue) {
      if (left <= 0) break;
      left -= 1;
      group.wake();
      this.#woken.add(group);
    }
    const [oldest] = this.#unsettled;
    if (oldest === undefined || nowMs - this.#retriedMs < retryIntervalMs) return;
    this.#retriedMs = nowMs;
    if (nowMs - oldest.hibernation.changedMs >= retryAfterMs) oldest.wake();
  }
}
