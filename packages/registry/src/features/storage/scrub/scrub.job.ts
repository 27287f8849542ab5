// Decides when this registry scrubs. One registry at a time holds the scrub, and another takes over when
// it has seen no save for a minute. That only avoids repeated work: checking content twice does no harm.

import { AssertionError, errorMessage } from "@sampan/env";
import { onTicks, runPeriodically } from "@sampan/env/async";
import { continuePass, type ScrubDeps } from "./pass.ts";
import { currentPass, plan, type ScrubState } from "./scrub.core.ts";
import { changeScrub, readScrub } from "./scrub.store.ts";

const pollMs = 10_000;
const takeoverMs = 60_000;
/** A process that runs only briefly leaves no record. */
const firstRecordMs = 60_000;

export function createScrub(deps: ScrubDeps): { run(signal: AbortSignal): Promise<void> } {
  const { env, instance } = deps;
  const { clock } = env;
  let seen = { beat: 0, atMs: clock.monotonic() };

  async function poll(signal: AbortSignal): Promise<void> {
    const found = await readScrub(deps);
    const { beat, holder } = found.state;
    if (beat !== seen.beat) seen = { beat, atMs: clock.monotonic() };
    const quietMs = clock.monotonic() - seen.atMs;
    const needsRecord = beat === 0 && quietMs >= Math.min(firstRecordMs, found.settings.intervalMs);
    if (!needsRecord && !currentPass(found.state) && !currentPass(plan(found))) return;
    if ((holder ?? instance) !== instance && quietMs < takeoverMs) return;
    const held = await changeScrub(deps, (now): ScrubState | null => {
      if (now.state.beat !== beat) return null;
      const state = plan(now);
      return { ...state, holder: currentPass(state) && instance, beat: beat + 1 };
    });
    const pass = held && currentPass(held.state);
    if (held && pass) await continuePass(deps, { pass, settings: held.settings }, signal);
  }

  return {
    run(signal) {
      const run = () =>
        poll(signal).catch((error: unknown) => {
          if (error instanceof AssertionError) throw error;
          if (!signal.aborted) env.log.warn("cannot scrub", { error: errorMessage(error) });
        });
      return runPeriodically(onTicks(clock), { intervalMs: pollMs, delayMs: pollMs, run }, signal);
    },
  };
}
