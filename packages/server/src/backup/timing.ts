// Decides when a scheduled backup is due. Any time in the shared state may come from a wrong clock.

import { type Clock, isDueAt, isFuture } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { BoundedCache } from "@sampan/env/cache";
import type { CronExpression } from "@sampan/registry/jobs";
import type { BackupScheduleState as State } from "@sampan/registry/meta";

/** The time between reads of the shared state, and between renewals of the lease. */
export const pollMs = 20_000;
export const leaseMs = 180_000;
const retryBackoff = { firstMs: 60_000, maxMs: 3_600_000 };
/** More than the times that one state has. */
const seenMax = 16;

export class BackupTiming {
  readonly #clock: Clock;
  readonly #cron: CronExpression;
  /** When this process first saw each stored time. This and the next two are on the monotonic clock. */
  readonly #seen = new BoundedCache<number, number>({ max: seenMax });
  readonly #startedMs: number;
  #ownSuccess: { readonly beganMs: number; readonly endedMs: number } | null = null;

  constructor(clock: Clock, cron: CronExpression) {
    this.#clock = clock;
    this.#cron = cron;
    this.#startedMs = clock.monotonic();
  }

  /** `beganMs` is monotonic. */
  noteSuccess(beganMs: number): void {
    this.#ownSuccess = { beganMs, endedMs: this.#clock.monotonic() };
  }

  /** The first backup to a destination is due at once, so that a wrong setting is noticed early. */
  dueMs({ createdMs, succeededMs }: State): number {
    if (succeededMs === null) return this.#latestMs(createdMs);
    const after = (ms: number) => this.#cron.next(ms) ?? Number.POSITIVE_INFINITY;
    const own = this.#ownSuccess;
    const isAhead = isFuture(succeededMs, this.#clock.now());
    if (own === null) return isAhead ? this.#latestMs(succeededMs) : after(succeededMs);
    // If the stored time is wrong, this process goes by its own last backup. Otherwise two registries
    // whose clocks disagree would answer each other's backups without end.
    const isBehind = isFuture(this.#wallMs(own.beganMs), succeededMs);
    return after(isAhead || isBehind ? this.#wallMs(own.endedMs) : succeededMs);
  }

  /** A registry that started after the last failure retries at once: its settings may be new. */
  nextAttemptMs(state: State): number {
    const { failedMs, failures, request } = state;
    if (request) return 0;
    if (failedMs === null || failedMs < this.#wallMs(this.#startedMs)) return this.dueMs(state);
    return this.#latestMs(failedMs) + backoffMs(retryBackoff, failures - 1);
  }

  /** A lease that is being renewed holds, whatever its holder's clock shows. */
  isHeld({ lease }: State): boolean {
    if (lease === null) return false;
    const unchangedMs = this.#clock.monotonic() - this.#firstSeenMs(lease.untilMs);
    return unchangedMs < 2 * pollMs || !isDueAt(lease.untilMs, leaseMs, this.#clock.now());
  }

  /** A time in the future was written before this process saw it. */
  #latestMs(storedMs: number): number {
    if (!isFuture(storedMs, this.#clock.now())) return storedMs;
    return this.#wallMs(this.#firstSeenMs(storedMs));
  }

  #firstSeenMs(storedMs: number): number {
    const seenMs = this.#seen.get(storedMs) ?? this.#clock.monotonic();
    this.#seen.set(storedMs, seenMs);
    return seenMs;
  }

  #wallMs(monotonicMs: number): number {
    return this.#clock.now() - Math.ceil(this.#clock.monotonic() - monotonicMs);
  }
}
