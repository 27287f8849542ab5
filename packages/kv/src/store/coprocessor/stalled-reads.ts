// Notices a read of a query thread that does not end, so that the main thread can time it like its own.

import type { Clock, Timer } from "@sampan/env";
import type { EngineReader } from "../../engine/engine.ts";

const pollMs = 100;
/** Polls are counted rather than time, because a thread that evaluates does not see its reads end. */
const stalledPolls = 4;

/** Reports when the oldest read stalls, and when that read has ended. */
export function watchReads(
  clock: Clock,
  engine: Pick<EngineReader, "oldestRead">,
  report: (isStalled: boolean) => void,
): Timer {
  let before: object | null = null;
  let polls = 0;
  const poll = (): void => {
    const oldest = engine.oldestRead?.() ?? null;
    if (oldest !== before && polls >= stalledPolls) report(false);
    polls = oldest !== null && oldest === before ? polls + 1 : 0;
    if (polls === stalledPolls) report(true);
    before = oldest;
    timer = clock.timer(pollMs, poll);
  };
  let timer = clock.timer(pollMs, poll);
  return { cancel: () => timer.cancel() };
}
