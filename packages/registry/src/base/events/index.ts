// The public API of the event log.

import type { Env } from "@sampan/env";
import { type Runnable, runnable } from "../meta/loop-runner.ts";
import * as sequencer from "./sequencer.ts";

export type { LogEvent } from "./event.ts";
export { readEvents, verifyEvents } from "./log.ts";
export { chainStart } from "./tables.ts";

export type Sequencer = Runnable;

export function createSequencer(
  env: Env,
  deps: sequencer.SequencerDeps,
  options: sequencer.SequencerOptions,
): Sequencer {
  return runnable(env, sequencer.createSequencer(env, deps, options));
}
