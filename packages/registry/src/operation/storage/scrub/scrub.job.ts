// Decides when this registry scrubs. One registry at a time holds the scrub, and another takes over when
// it has seen no save for a minute. That only avoids repeated work: checking content twice does no harm.

import { LeaseWatch, type Loop, loop } from "../../../base/index.ts";
import { continuePass, type ScrubDeps } from "./pass.ts";
import { currentPass, plan, type ScrubState } from "./scrub.core.ts";
import { changeScrub, readScrub } from "./scrub.store.ts";

const pollMs = 10_000;
const takeoverMs = 60_000;
/** A process that runs only briefly leaves no record. */
const firstRecordMs = 60_000;

export function createScrub(deps: ScrubDeps): Loop {
  const { env, instance } = deps;
  const { clock } = env;
  const watch = new LeaseWatch(clock, instance, takeoverMs);
  const startedMs = clock.monotonic();

  async function run(signal: AbortSignal): Promise<void> {
    const found = await readScrub(deps);
    const { beat, holder } = found.state;
    const mayTake = watch.mayTake({ owner: holder, beat });
    const upMs = clock.monotonic() - startedMs;
    const needsRecord = beat === 0 && upMs >= Math.min(firstRecordMs, found.settings.intervalMs);
    if (!needsRecord && !currentPass(found.state) && !currentPass(plan(found))) return;
    if (!mayTake) return;
    const held = await changeScrub(deps, (now): ScrubState | null => {
      if (now.state.beat !== beat) return null;
      const state = plan(now);
      return { ...state, holder: currentPass(state) && instance, beat: beat + 1 };
    });
    const pass = held && currentPass(held.state);
    if (held && pass) await continuePass(deps, { pass, settings: held.settings }, signal);
  }

  // A round lasts as long as its pass, which `scrub-overdue` watches.
  const roundMsMax = Number.POSITIVE_INFINITY;
  return loop({
    name: "scrub",
    effects: "none",
    everyMs: pollMs,
    delayMs: pollMs,
    roundMsMax,
    run,
  });
}
