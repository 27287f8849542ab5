// A loop declares one piece of background work, which every registry process repeats in rounds.
// loop-runner.ts runs the loops, and loops.health.ts reports those that do not succeed.

import { Wakeup } from "@sampan/env/async";
import type { BackoffPolicy } from "@sampan/env/backoff";
import type { CheckInfo, Problem } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Effects } from "./hold.ts";
import type { TimedLease } from "./leases.ts";

/** What a round may return. */
export interface Next {
  /** Replaces `everyMs` once. Infinity ends the loop. */
  readonly waitMs?: number;
  /** Work is waiting that the round could not do. It is not logged, but it is no success. */
  readonly isStalled?: boolean;
}

export const atOnce: Next = { waitMs: 0 };

/** Reports the failure of one item, or of a task that a round has started. The round goes on. */
export type Fail = (error: unknown, fields?: Readonly<Record<string, string>>) => void;

/** A check that reports one loop instead of `loop-failing`, after five minutes without success. */
export interface LoopFinding extends CheckInfo {
  readonly problem: Problem;
}

export interface LoopSpec {
  /** A phrase that names the loop in the log and in findings, such as "garbage collection". */
  readonly name: string;
  /**
   * While the hold applies to one of them, no round starts. When it begins to, the signal that the rounds
   * were given is aborted, which also ends the tasks that they have started.
   */
  readonly effects: Effects;
  /** The wait after a round. That of a frequent loop may end early, on a tick (see `onTicks`). */
  readonly everyMs: number;
  /** The wait before the first round. By default there is none. */
  readonly delayMs?: number;
  /** The wait after a round that throws. The default is `everyMs`. */
  readonly retry?: number | BackoffPolicy;
  /** A longer round is a finding. The default is an hour, or ten times `everyMs` if that is longer. */
  readonly roundMsMax?: number;
  readonly finding?: LoopFinding;
  /** Failures are logged at the debug level, because probes or other checks report their cause. */
  readonly isQuiet?: boolean;
  /**
   * Only the holder runs a round, and the round's signal is aborted if it loses the lease. A loop whose
   * lease covers one item, or commits with its writes, uses leases.ts in its rounds instead.
   */
  readonly lease?: {
    readonly store: Store;
    readonly of: TimedLease;
    /** Runs before the lease is taken, so that an idle loop writes nothing. */
    prepare(signal: AbortSignal): Promise<"take" | Next>;
  };
  /** Runs once, before `delayMs`. It is not repeated if it fails. */
  start?(signal: AbortSignal): Promise<unknown> | undefined;
  /** Runs one round. An error is logged and retried, so a round need not catch any. */
  run(signal: AbortSignal, fail: Fail): Promise<Next | undefined> | Promise<void>;
  /** Runs once, after the signal is aborted and the last round has ended. */
  stop?(): Promise<unknown>;
}

export interface Loop {
  readonly spec: LoopSpec;
  readonly wakeup: Wakeup;
  /** Ends the wait. During a round, it makes the next one follow at once. */
  readonly wake: () => void;
}

export function loop(spec: LoopSpec): Loop {
  const wakeup = new Wakeup();
  return { spec, wakeup, wake: wakeup.wake };
}

/** For a loop whose round does all the work that is waiting, however much that is. */
export const longRounds = { roundMsMax: 24 * 3_600_000 };

/** The timing of a loop that deletes leftovers. It leaves the start of the process alone. */
export const dailySweep = { delayMs: 10 * 60_000, everyMs: 24 * 3_600_000 };
