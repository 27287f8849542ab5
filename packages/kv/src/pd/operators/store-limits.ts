// Spaces out the peers that the scheduler adds to and removes from a store (pd-ctl's `store limit`).

import type { Clock } from "@sampan/env";
import type { OperatorPlan, Region, StoreId } from "../../core/index.ts";
import type { Move } from "../../core/region/next-operator.ts";
import type { LimitType, Settings } from "../settings/settings.ts";

/** A store may make up for this much lost time, so that the scheduler's pace does not lower its rate. */
const burstMs = 500;

export class StoreLimits {
  readonly #clock: Clock;
  readonly #settings: Pick<Settings, "rateOf">;
  /** When each store last got or lost a peer. */
  readonly #lastMs = {
    "add-peer": new Map<StoreId, number>(),
    "remove-peer": new Map<StoreId, number>(),
  };

  constructor(clock: Clock, settings: Pick<Settings, "rateOf">) {
    this.#clock = clock;
    this.#settings = settings;
  }

  allows(store: StoreId, type: LimitType): boolean {
    return this.#dueMs(store, type) <= this.#clock.monotonic();
  }

  /** Returns the name of the limit that the step must wait for. With null, the step counts as taken. */
  take({ peers }: Region, plan: OperatorPlan): string | null {
    if (plan.type !== "add" && plan.type !== "remove") return null;
    const store =
      plan.type === "add" ? plan.storeId : (peers.find(({ id }) => id === plan.peer)?.storeId ?? 0);
    const type = `${plan.type}-peer` as const;
    if (!this.allows(store, type)) return `${type} ${store}`;
    this.#count(store, type);
    return null;
  }

  /** A move counts for both stores at its start, so it never waits halfway. False means not yet. */
  takeMove({ from, to }: Move): boolean {
    if (!this.allows(from, "remove-peer") || !this.allows(to, "add-peer")) return false;
    this.#count(from, "remove-peer");
    this.#count(to, "add-peer");
    return true;
  }

  #count(store: StoreId, type: LimitType): void {
    this.#lastMs[type].set(
      store,
      Math.max(this.#dueMs(store, type), this.#clock.monotonic() - burstMs),
    );
  }

  #dueMs(store: StoreId, type: LimitType): number {
    const lastMs = this.#lastMs[type].get(store);
    return lastMs === undefined ? -Infinity : lastMs + 60_000 / this.#settings.rateOf(store, type);
  }
}
