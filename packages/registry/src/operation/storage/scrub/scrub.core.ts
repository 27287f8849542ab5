// The settings and the state of the scrub, and when a pass starts and ends. The state is stored as JSON,
// so its property names are stored names.

/** `size` checks that content can be read and has its recorded size. `full` also compares its digest. */
export type Depth = "full" | "size";

export interface ScrubSettings {
  /** It is 0 if no pass is scheduled. */
  readonly intervalMs: number;
  readonly bytesPerSecond: number;
  readonly depth: Depth;
}

export interface Pass {
  readonly reason: "schedule" | "request" | "recovery";
  readonly depth: Depth;
  readonly startedMs: number;
  /** The position of the last record that is done. */
  readonly after: string | null;
  readonly checked: number;
  readonly bytes: number;
  readonly damaged: number;
  /** The records for which the blob store stayed unavailable or denied access. */
  readonly skipped: number;
}

export interface ScrubState {
  /** The epoch for which a recovery pass has started, or none was needed. */
  readonly epoch: string;
  /** The start of the last regular pass, or else the creation of this record. */
  readonly sinceMs: number;
  readonly regular: Pass | null;
  /** It interrupts the regular pass, which continues afterwards. */
  readonly recovery: Pass | null;
  /** The last regular pass that has finished. */
  readonly last: (Pass & { readonly endedMs: number }) | null;
  /** The registry that is scrubbing. It increases `beat` with every save. */
  readonly holder: string | null;
  readonly beat: number;
}

const dayMs = 86_400_000;

export function initialState(epoch: string, sinceMs: number): ScrubState {
  return { epoch, sinceMs, regular: null, recovery: null, last: null, holder: null, beat: 0 };
}

export function newPass(reason: Pass["reason"], depth: Depth, startedMs: number): Pass {
  return { reason, depth, startedMs, after: null, checked: 0, bytes: 0, damaged: 0, skipped: 0 };
}

export const currentPass = (state: ScrubState): Pass | null => state.recovery ?? state.regular;

/** Returns null if no pass is scheduled. */
export function nextStartMs(state: ScrubState, intervalMs: number, nowMs: number): number | null {
  if (intervalMs === 0) return null;
  // A time that a wrong clock has recorded must not put off the next pass.
  if (state.sinceMs > nowMs + dayMs) return nowMs;
  return state.sinceMs + (state.last === null ? Math.min(dayMs, intervalMs) : intervalMs);
}

export interface Situation {
  readonly state: ScrubState;
  readonly settings: ScrubSettings;
  /** The ID of the store's epoch. */
  readonly epoch: string;
  readonly nowMs: number;
}

/** Starts or cancels a pass. Returns the same state if there is nothing to change. */
export function plan({ state, settings, epoch, nowMs }: Situation): ScrubState {
  // After lost commits, records may be back whose bytes were garbage collected.
  if (state.epoch !== epoch)
    return { ...state, epoch, recovery: newPass("recovery", "size", nowMs) };
  const dueMs = nextStartMs(state, settings.intervalMs, nowMs);
  const { regular } = state;
  if (regular === null) {
    if (dueMs === null || dueMs > nowMs) return state;
    return { ...state, regular: newPass("schedule", settings.depth, nowMs) };
  }
  if (dueMs === null && regular.reason === "schedule") return { ...state, regular: null };
  if (regular.depth === settings.depth) return state;
  return { ...state, regular: newPass(regular.reason, settings.depth, nowMs) };
}

/** `endedMs` is null until the pass has finished. */
export function withProgress(state: ScrubState, pass: Pass, endedMs: number | null): ScrubState {
  if (pass.reason === "recovery") return { ...state, recovery: endedMs === null ? pass : null };
  if (endedMs === null) return { ...state, regular: pass };
  const sinceMs = Math.min(pass.startedMs, endedMs);
  return { ...state, regular: null, sinceMs, last: { ...pass, endedMs } };
}

/** Returns since when a pass should have finished, or null. It has one interval, and at least a day. */
export function overdueSinceMs({ state, settings, nowMs }: Situation): number | null {
  if (settings.intervalMs === 0 || state.regular === null) return null;
  const limitMs = state.regular.startedMs + Math.max(settings.intervalMs, dayMs);
  return nowMs > limitMs ? limitMs : null;
}
