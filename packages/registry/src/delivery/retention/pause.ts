// Paces a run. A pull takes several turns of the event loop, so a pause must be long enough for all the
// pulls that arrived during the step before it. Otherwise each of their turns waits for another step.

import type { Clock } from "@sampan/env";

const shareOfStep = 1 / 4;
const pauseMs = { min: 1, max: 20 };

export function createPause(
  clock: Pick<Clock, "monotonic" | "sleep">,
  signal: AbortSignal,
): () => Promise<void> {
  let resumedMs = clock.monotonic();
  return async () => {
    const wantedMs = Math.ceil((clock.monotonic() - resumedMs) * shareOfStep);
    await clock.sleep(Math.min(Math.max(wantedMs, pauseMs.min), pauseMs.max), signal);
    resumedMs = clock.monotonic();
  };
}
