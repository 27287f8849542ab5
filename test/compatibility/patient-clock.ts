// A clock that almost stands still while this process is short of CPU time.
//
// The servers of a test share one event loop, and a call between them takes several of its turns. On a
// busy machine that outlasts their timeouts, and the retries add more work. On this clock, a timeout
// of one second lasts for at least 40 turns. On an idle machine it runs at the usual speed.

import type { Clock } from "@sampan/env";

const beatMs = 20;
/** One turn of the event loop advances the clock by this much at most. */
const stepMsMax = 25;

/** The wall clock starts at `startMs`. After the signal is aborted, no more time is left out. */
export function createPatientClock(real: Clock, startMs: number, signal: AbortSignal): Clock {
  let last = { realMs: real.monotonic(), ownMs: real.monotonic() };
  const offsetMs = startMs - last.ownMs;
  const monotonic = (): number =>
    last.ownMs + Math.min(real.monotonic() - last.realMs, signal.aborted ? Infinity : stepMsMax);
  const beat = setInterval(() => {
    last = { realMs: real.monotonic(), ownMs: monotonic() };
    if (signal.aborted) clearInterval(beat);
  }, beatMs);
  return {
    ...real,
    now: () => Math.floor(monotonic() + offsetMs),
    monotonic,
    async sleep(ms, cancel) {
      const dueMs = monotonic() + ms;
      do await real.sleep(dueMs - monotonic(), cancel);
      while (monotonic() < dueMs);
    },
    timer(ms, fire) {
      const dueMs = monotonic() + ms;
      const check = (): void => {
        if (monotonic() >= dueMs) fire();
        else waiting = real.timer(dueMs - monotonic(), check);
      };
      let waiting = real.timer(ms, check);
      return { cancel: () => waiting.cancel() };
    },
  };
}
