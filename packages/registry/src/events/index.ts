// The public API of the event log.

import type { Env } from "@sampan/env";
import { type Runnable, runnable } from "../meta/loop-runner.ts";
import * as sequencer from "./sequencer.ts";

export type { ChainLink, EventBody, LogEvent } from "./event.ts";
export { projectOfEvent } from "./event-index.ts";
export type { ChainCheck, EventPage } from "./log.ts";
export { readEvents, readHead, verifyEvents } from "./log.ts";
export { type EventSearch, type FoundEvents, searchEvents } from "./search.ts";
export type { SequencerOptions } from "./sequencer.ts";
export { chainStart } from "./tables.ts";

export type Sequencer = Runnable;

export function createSequencer(
  env: Env,
  deps: sequencer.SequencerDeps,
  options: sequencer.SequencerOptions,
): Sequencer {
  return runnable(env, sequencer.createSequencer(env, deps, options));
}
