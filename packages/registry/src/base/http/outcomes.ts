// Counts the recent successes and server errors of pulls, pushes and logins, for the health check.
// A request that the client got wrong or abandoned is neither, so it cannot raise or hide a finding.

import type { Clock } from "@sampan/env";
import { RequestTotals } from "./request-totals.ts";

/** Each step is counted alone, so that many manifest requests do not hide failing downloads. */
export const activityOfStep = {
  "anonymous token requests": "pulls",
  "manifest requests": "pulls",
  "blob downloads": "pulls",
  "blob checks": "pushes",
  "blob upload requests": "pushes",
  "manifest uploads": "pushes",
  "client logins": "logins",
  "portal logins": "logins",
} as const;
export type Step = keyof typeof activityOfStep;

export interface Tally {
  successes: number;
  failures: number;
  /** Causes that differ only in IDs, paths and numbers share an entry. */
  readonly causes: Map<string, { readonly example: string; count: number }>;
}

export interface Slot extends Tally {
  /** The monotonic time of its first request. */
  readonly startMs: number;
}

/** What a worker process sends to the main process. */
export type Tallies = readonly (readonly [Step, Tally])[];

const slotMs = 5_000;
/** Only a request opens a slot, so these cover five minutes on a busy registry and more on a quiet one. */
const slotsMax = 60;
/** In a full tally, a new cause replaces the rarest. */
const causesMax = 16;
const causeCharsMax = 400;

export const emptyTally = (): Tally => ({ successes: 0, failures: 0, causes: new Map() });

export function addTally(sum: Tally, { successes, failures, causes }: Tally): Tally {
  sum.successes += successes;
  sum.failures += failures;
  for (const [key, { example, count }] of causes) {
    if (!sum.causes.has(key) && sum.causes.size === causesMax) {
      const [rarest] = [...sum.causes].reduce((a, b) => (b[1].count < a[1].count ? b : a));
      sum.causes.delete(rarest);
    }
    sum.causes.set(key, { example, count: count + (sum.causes.get(key)?.count ?? 0) });
  }
  return sum;
}

export class RequestOutcomes {
  readonly totals = new RequestTotals();
  readonly #clock: Clock;
  readonly #slots = new Map<Step, Slot[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The slots of each step, oldest first. */
  get slots(): ReadonlyMap<Step, readonly Slot[]> {
    return this.#slots;
  }

  /** Hot path. */
  record(step: Step, status: number, cause?: string): void {
    if (status < 400) this.#currentSlot(step).successes += 1;
    if (status < 500) return;
    const example = (cause ?? `status ${status}`).slice(0, causeCharsMax);
    const key = example.replace(/\S+/g, (word) => (/[\d/]/.test(word) ? "#" : word));
    const causes = new Map([[key, { example, count: 1 }]]);
    addTally(this.#currentSlot(step), { successes: 0, failures: 1, causes });
  }

  /** Returns the counts and forgets them. */
  take(): Tallies {
    const all = [...this.#slots];
    this.#slots.clear();
    return all.map(([step, slots]) => [step, slots.reduce(addTally, emptyTally())]);
  }

  add(tallies: Tallies): void {
    for (const [step, tally] of tallies) addTally(this.#currentSlot(step), tally);
  }

  #currentSlot(step: Step): Slot {
    const nowMs = this.#clock.monotonic();
    const slots = this.#slots.get(step) ?? [];
    const last = slots.at(-1);
    if (last !== undefined && nowMs - last.startMs < slotMs) return last;
    const slot = { ...emptyTally(), startMs: nowMs };
    this.#slots.set(step, [...slots.slice(1 - slotsMax), slot]);
    return slot;
  }
}

/** Returns the message in an error response of /v2/ or of the management API. */
export function messageIn(body: unknown): string | undefined {
  if (!(body instanceof Uint8Array)) return undefined;
  try {
    return String(JSON.parse(Buffer.from(body).toString()).errors[0].message);
  } catch {
    return undefined;
  }
}
