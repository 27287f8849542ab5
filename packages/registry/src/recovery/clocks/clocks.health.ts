// Reports the clocks that disagree with this registry's.

import { timesAgree } from "@sampan/env";
import { type HealthCheck, roughDuration } from "@sampan/env/health";

export interface OtherClock {
  readonly name: string;
  /** Negative if it is behind. */
  readonly aheadMs: number;
  readonly isRegistry: boolean;
}

const remedy = "Synchronize the clocks of both hosts, for example with `timedatectl set-ntp true`.";

export const clockSkew: HealthCheck<{ others(): readonly OtherClock[] }> = {
  name: "clock-skew",
  title: "Clocks disagree",
  severity: "warning",
  description: "The clock of another registry, PostgreSQL or S3 differs by over a minute.",
  remedy,
  isLocal: true,
  intervalMs: 0,
  // A clock that leapt together with ours seems to differ until it is read again.
  forMs: 40_000,
  run: ({ others }) =>
    others()
      .filter(({ aheadMs }) => !timesAgree(aheadMs, 0))
      .map(({ name, aheadMs, isRegistry }) => ({
        object: name,
        message:
          `The clock of ${name} is ${roughDuration(Math.abs(aheadMs))} ` +
          `${aheadMs > 0 ? "ahead of" : "behind"} this registry's.` +
          (isRegistry ? " Deletions by age follow the slower one." : ""),
        remedy,
      })),
};
