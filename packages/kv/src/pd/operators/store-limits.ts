// Spaces out the peers that the scheduler adds to and removes from a store (pd-ctl's `store limit`).

import type { Clock } from "@sampan/env";
import type { OperatorPlan, Region } from "../../core/index.ts";
import type { Settings } from "../settings/settings.ts";

export class StoreLimits {
  readonly #clock: Clock;
  readonly #settings: Pick<Settings, "ofStore">;
  /** When each store last got or lost a peer, by store and type of limit. */
  readonly #lastMs = new Map<string, number>();

  constructor(clock: Clock, settings: Pick<Settings, "ofStore">) {
    this.#clock = clock;
    this.#settings = settings;
  }

  /** Returns false if the step must wait. Otherwise it counts as taken. */
  take({ peers }: Region, plan: OperatorPlan): boolean {
    if (plan.type !== "add" && plan.type !== "remove") return true;
    const store =
      plan.type === "add" ? plan.storeId : (peers.find(({ id }) => id === plan.peer)?.storeId ?? 0);
    const perMinute = this.#settings.ofStore(store)[`${plan.type}-peer`];
    const key = `${plan.type} ${store}`;
    const now = this.#clock.monotonic();
    if (now - (this.#lastMs.get(key) ?? -Infinity) < Math.floor(60_000 / perMinute)) return false;
    this.#lastMs.set(key, now);
    return true;
  }
}
