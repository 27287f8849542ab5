// hot path
// Request counts and latencies per command. Counting costs one addition: the metrics are updated
// only when they are scraped, and latency is sampled.

import type { Clock, Counter, Env, Histogram } from "@sampan/env";
import type { RequestCounts } from "../core/index.ts";
import type { CommandName } from "./commands.ts";

const requestsPerTiming = 16;
/** In seconds, from an in-memory read to a lock wait. */
const buckets = [0.0001, 0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3];

export class CommandCounts {
  readonly #clock: Clock;
  readonly #requests: Counter;
  readonly #seconds: Histogram;
  readonly #counts = new Map<CommandName, { total: number; reported: number }>();
  #timed = 0;
  #timedMs = 0;

  constructor({ clock, metrics }: Env) {
    this.#clock = clock;
    this.#requests = metrics.counter("sampan_kv_commands_total", {
      help: "Requests by command, including failed ones.",
      labels: ["command"],
    });
    this.#seconds = metrics.histogram("sampan_kv_command_seconds", {
      help: `Command duration, sampled from one in ${requestsPerTiming} requests of each command.`,
      labels: ["command"],
      buckets,
    });
  }

  /** Counts a request. If it is to be timed, returns the function to call when it has ended. */
  begin(command: CommandName): (() => void) | null {
    let count = this.#counts.get(command);
    if (count === undefined) {
      count = { total: 0, reported: 0 };
      this.#counts.set(command, count);
    }
    count.total += 1;
    if (count.total % requestsPerTiming !== 1) return null;
    const startMs = this.#clock.monotonic();
    return () => {
      const tookMs = this.#clock.monotonic() - startMs;
      this.#timed += 1;
      this.#timedMs += tookMs;
      this.#seconds.observe(tookMs / 1000, { command });
    };
  }

  /** Returns the totals of all commands, for the store's heartbeat. */
  totals(failed: number): RequestCounts {
    const requests = [...this.#counts.values()].reduce((sum, { total }) => sum + total, 0);
    return {
      hasRequestCounts: true,
      requests: BigInt(requests),
      failedRequests: BigInt(failed),
      timedRequests: BigInt(this.#timed),
      timedMicroseconds: BigInt(Math.round(this.#timedMs * 1000)),
    };
  }

  /** Copies the current counts into the metrics. */
  refresh(): void {
    for (const [command, count] of this.#counts) {
      if (count.total > count.reported)
        this.#requests.add(count.total - count.reported, { command });
      count.reported = count.total;
    }
  }
}
