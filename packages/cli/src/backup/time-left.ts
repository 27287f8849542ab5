// Estimates how long a phase of a long command will still take, from its average speed.

import type { Clock } from "@sampan/env";

/** A shorter time says little about the speed. */
const sampleMsMin = 2_000;

export interface PhaseProgress {
  readonly phase: string;
  readonly done: number;
  readonly total: number;
}

/** The returned function gives the end of a progress line, which is empty while it has no estimate. */
export function createTimeLeft(
  clock: Pick<Clock, "monotonic">,
): (progress: PhaseProgress) => string {
  let first: { readonly phase: string; readonly done: number; readonly atMs: number } | null = null;
  return ({ phase, done, total }) => {
    if (first?.phase !== phase) first = { phase, done, atMs: clock.monotonic() };
    const elapsedMs = clock.monotonic() - first.atMs;
    if (elapsedMs < sampleMsMin || done <= first.done || done >= total) return "";
    const seconds = Math.ceil((elapsedMs * (total - done)) / (done - first.done) / 1_000);
    const minutes = Math.round(seconds / 60);
    if (minutes >= 60) return `, about ${Math.floor(minutes / 60)} h ${minutes % 60} min left`;
    return `, about ${seconds < 90 ? `${seconds} s` : `${minutes} min`} left`;
  };
}
