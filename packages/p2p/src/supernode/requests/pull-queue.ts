// Lets pulls begin at the rate at which the supernode and their registry can serve them. If thousands began
// at once, their requests would time out together, and a healthy registry would count as down.

import type { Clock } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Caller } from "../../source/source.ts";
import type { NodeId } from "../../wire/messages.ts";

const slotsPerRegistry = 32;
/** A slow request gives up its slot after this time, so that it delays other images only briefly. */
const slotMsMax = 2_000;
/** A request this soon after the last response continues a pull, and does not wait again. */
const continuesMs = 5_000;
const pullsMax = 16_384;

export class PullQueue {
  readonly #clock: Clock;
  readonly #slots = new Semaphore(Number.POSITIVE_INFINITY, { perKeyMax: slotsPerRegistry });
  readonly #running: BoundedCache<string, true>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#running = new BoundedCache({ clock, max: pullsMax, ttlMs: continuesMs });
  }

  /** Runs a manifest request in its turn. */
  async run<Value>(
    node: NodeId,
    { registry, repository }: Omit<Caller, "credential">,
    request: () => Promise<Value>,
  ): Promise<Value> {
    const pull = `${node} ${registry}/${repository}`;
    const release = this.#running.peek(pull) ? null : await this.#acquire(registry);
    try {
      return await request();
    } finally {
      release?.();
      this.#running.set(pull, true);
    }
  }

  async #acquire(key: string): Promise<() => void> {
    await this.#slots.acquire(1, { key });
    let isHeld = true;
    const release = (): void => {
      timer.cancel();
      if (isHeld) this.#slots.release(1, key);
      isHeld = false;
    };
    const timer = this.#clock.timer(slotMsMax, release);
    return release;
  }
}
