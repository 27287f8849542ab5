// What one process knows about the store's epoch. Only `step` changes it, and watch.ts performs the
// actions. A check sends `compared`, and then the result of each action until none follows.

import type { Epoch } from "../../base/index.ts";
import { needsNewEpoch, type Observation, type Position } from "./verdict.core.ts";

/** Each tick repeats the check unless the phase is `open`, and only then are blobs deleted. */
export type Phase =
  /** Every use of the store waits for a check. */
  | "closed"
  /** A new epoch may be needed, but has not begun. Writes wait for a check. */
  | "read-only"
  /** The store is used, although some evidence is out of reach. */
  | "incomplete"
  /** The store is used, because it lacks no change. A new epoch waits for the rate limit. */
  | "postponed"
  | "open";

export interface WatchState extends Position {
  readonly phase: Phase;
  /** When the process entered its last epochs, including those that others began. All times are monotonic. */
  readonly enteredMs: readonly number[];
  /** When it dropped its memory to serve reads without a new epoch, or null. */
  readonly reloadedMs: number | null;
}

export interface Check extends Observation {
  readonly stored: Epoch;
  /** False if the timeline, or the change behind a lost counter, could not be read. */
  readonly isConclusive: boolean;
  /** False if the counter files or a recent commit could not be read. */
  readonly isComplete: boolean;
}

export type WatchEvent =
  | { readonly type: "outage" | "server-changed" | "mismatch" }
  | { readonly type: "compared" | "recorded" | "not-recorded"; readonly found: Check }
  | { readonly type: "reloaded"; readonly next: WatchState };

export type WatchAction =
  /** Records the lost commits, and a new epoch if it is still needed and allowed. */
  | { readonly type: "record"; readonly mayBegin: boolean }
  /** Drops all that the process remembers of the store. `next` applies once that has succeeded. */
  | { readonly type: "reload"; readonly next: WatchState };

export interface Transition {
  readonly state: WatchState;
  readonly action?: WatchAction;
}

/** After `count` epochs in `withinMs`, each further one waits for `pauseMs`. */
export const epochLimit = { count: 8, withinMs: 10 * 60_000, pauseMs: 60_000 } as const;

export const initialState: WatchState = {
  phase: "closed",
  known: null,
  owesEpoch: false,
  enteredMs: [],
  reloadedMs: null,
};

export function isAtLimit({ enteredMs }: WatchState, nowMs: number): boolean {
  const oldestMs = enteredMs.at(-epochLimit.count);
  return oldestMs !== undefined && nowMs - oldestMs < epochLimit.withinMs;
}

export function step(state: WatchState, event: WatchEvent, nowMs: number): Transition {
  const closed: WatchState = { ...state, phase: "closed" };
  switch (event.type) {
    case "outage":
      return { state: state.phase === "open" || state.phase === "postponed" ? closed : state };
    case "mismatch":
      return { state: closed };
    case "server-changed": {
      const mayReload = nowMs - (state.reloadedMs ?? nowMs) >= epochLimit.pauseMs;
      return { state: mayReload ? { ...closed, reloadedMs: null } : closed };
    }
    case "compared":
      return judge(state, event.found, nowMs);
    case "recorded":
      return enter(state, event.found, nowMs);
    case "not-recorded":
      return serveReads(state, event.found, nowMs);
    case "reloaded":
      return { state: event.next };
  }
}

function judge(state: WatchState, found: Check, nowMs: number): Transition {
  const { stored, lost } = found;
  if (!found.isConclusive) return serveReads(state, found, nowMs);
  const isNeeded = needsNewEpoch(stored, state, found);
  if (!isNeeded && lost === null) return enter(state, found, nowMs);

  const pauseEndMs = (state.enteredMs.at(-1) ?? nowMs) + epochLimit.pauseMs;
  const mayBegin = !isAtLimit(state, nowMs) || nowMs >= pauseEndMs;
  // Other registries must stop deleting blobs at once, so the limit never delays the record of a loss.
  if (mayBegin || !isNeeded || (lost === "change" && stored.isOver !== true)) {
    const phase = state.phase === "read-only" ? "read-only" : "closed";
    return { state: { ...state, phase }, action: { type: "record", mayBegin } };
  }
  const { known } = state;
  const hasKnownEpoch = known !== null && [stored.id, ...(stored.earlier ?? [])].includes(known.id);
  if (!hasKnownEpoch || stored.isOver === true || !found.isComplete) {
    return serveReads(state, found, nowMs);
  }
  const next = { phase: "postponed", owesEpoch: true, known: { ...known, id: stored.id } } as const;
  return follow(state, { ...state, ...next, reloadedMs: null }, stored, nowMs);
}

function enter(state: WatchState, found: Check, nowMs: number): Transition {
  const { stored, timeline } = found;
  const phase = found.isComplete ? "open" : "incomplete";
  const known = { id: stored.id, timeline };
  return follow(
    state,
    { ...state, phase, known, owesEpoch: false, reloadedMs: null },
    stored,
    nowMs,
  );
}

/** An epoch that has begun is entered at once, even at the limit. */
function follow(state: WatchState, next: WatchState, stored: Epoch, nowMs: number): Transition {
  if (state.known === null || state.known.id === stored.id) return { state: next };
  const enteredMs = [...state.enteredMs, nowMs].slice(-epochLimit.count);
  return reload(state, { ...next, enteredMs });
}

/** The new timeline does not become the known one, so the next check still sees the change. */
function serveReads(state: WatchState, found: Check, nowMs: number): Transition {
  const { stored } = found;
  const known = state.known ?? { id: stored.id, timeline: stored.timeline };
  const next: WatchState = { ...state, phase: "read-only", known };
  const isStale = known.id !== stored.id || needsNewEpoch(stored, state, found);
  if (!isStale || state.reloadedMs !== null) return { state: next };
  const reloaded = { ...next, reloadedMs: nowMs };
  return state.known === null ? { state: reloaded } : reload(state, reloaded);
}

function reload(state: WatchState, next: WatchState): Transition {
  return { state: { ...state, phase: "closed" }, action: { type: "reload", next } };
}
