// Runs the background loops, and keeps what the health check needs to know about each.
//
// There is one rule for errors. A failed assertion or a closed store ends the loop, and with it the
// process. Any other error is logged, and the next round tries again.
//
// A loop that waits for the hold (hold.ts) is not failing. Its round follows as soon as the hold ends.

import { setMaxListeners } from "node:events";
import { AssertionError, type Env, errorCode, errorMessage } from "@sampan/env";
import { onTicks } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { mayWait, reasonToWait } from "./hold.ts";
import type { HoldWatch } from "./hold-watch.ts";
import { whileHolding } from "./leases.ts";
import type { Fail, Loop, LoopSpec, Next } from "./loop.ts";
import { withSnapshot } from "./snapshot.ts";

/** Loops that run at least this often wake on shared ticks, so that their reads share requests. */
const pollMsMax = 30_000;
/** An error that repeats is logged again after this time. */
const repeatLogMs = 60_000;

/** The times are monotonic. */
export interface LoopState {
  readonly spec: LoopSpec;
  succeededMs: number | null;
  /** When the round in progress began. */
  roundMs: number | null;
  /** When the first and the latest round without success ended, since the last success. */
  failing: { readonly firstMs: number; readonly lastMs: number } | null;
  /** The latest error since the last success. */
  error: string | null;
}

export class LoopRunner {
  readonly running = new Set<LoopState>();
  readonly #env: Env;

  constructor(env: Env) {
    this.#env = env;
  }

  /**
   * Resolves when all the loops have ended, which they do when the signal is aborted. Without `hold`, no
   * loop waits for its effects.
   */
  async run(loops: readonly Loop[], signal: AbortSignal, hold?: HoldWatch): Promise<void> {
    await Promise.all(
      (hold ? [hold.loop, ...loops] : loops).map(async (each) => {
        const run = new LoopRun(this.#env, each, signal, hold);
        this.running.add(run);
        signal.addEventListener("abort", each.wake);
        try {
          await run.repeat();
        } finally {
          signal.removeEventListener("abort", each.wake);
          this.running.delete(run);
        }
      }),
    );
  }
}

/** Runs loops outside a registry, where no health check watches them. */
export function runLoops(env: Env, loops: readonly Loop[], signal: AbortSignal): Promise<void> {
  return new LoopRunner(env).run(loops, signal);
}

export interface Runnable {
  /** Runs until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

/** Gives a loop the form in which the package exports its background work. */
export function runnable(env: Env, loop: Loop): Runnable {
  return { run: (signal) => runLoops(env, [loop], signal) };
}

/** Runs one round, under the loop's lease if it has one. By default every failure is thrown. */
export async function runRound(
  env: Env,
  { spec }: Loop,
  signal: AbortSignal,
  fail: Fail = rethrow,
): Promise<Next> {
  const run = async (until: AbortSignal): Promise<Next> => (await spec.run(until, fail)) ?? {};
  if (spec.lease === undefined) return run(signal);
  const { store, of: lease, prepare } = spec.lease;
  const later = { waitMs: retryMsOf(spec, 0) };
  if (await withSnapshot(store, (reader) => lease.isHeld(reader, env.clock.now()))) return later;
  const prepared = await prepare(signal);
  if (prepared !== "take") return prepared;
  return (await whileHolding(env, { store, lease }, signal, run)) ?? later;
}

function rethrow(error: unknown): never {
  throw error;
}

function retryMsOf({ everyMs, retry = everyMs }: LoopSpec, failures: number): number {
  return typeof retry === "number" ? retry : backoffMs(retry, failures);
}

class LoopRun implements LoopState {
  readonly spec: LoopSpec;
  succeededMs: LoopState["succeededMs"] = null;
  roundMs: LoopState["roundMs"] = null;
  failing: LoopState["failing"] = null;
  error: LoopState["error"] = null;
  readonly #env: Env;
  readonly #loop: Loop;
  readonly #signal: AbortSignal;
  /** The signal of the rounds. It is aborted at the shutdown and during the hold. */
  #permit: AbortSignal;
  /** The hold has skipped or interrupted a round. */
  #owesRound = false;
  /** The rounds in a row that have thrown. */
  #throws = 0;
  #hasFailed = false;
  #loggedMs = 0;
  #fatal: { readonly error: unknown } | null = null;

  constructor(env: Env, loop: Loop, signal: AbortSignal, hold: HoldWatch | undefined) {
    this.spec = loop.spec;
    this.#env = env;
    this.#loop = loop;
    this.#signal = signal;
    this.#permit = signal;
    if (hold !== undefined && mayWait(loop.spec.effects)) this.#follow(hold);
  }

  /** No round starts before the first read of the hold. */
  #follow(watch: HoldWatch): void {
    let held = new AbortController();
    held.abort();
    this.#permit = held.signal;
    watch.onRead((hold) => {
      if (reasonToWait(hold, this.spec.effects)) held.abort(new Error("the work is on hold"));
      else if (held.signal.aborted) {
        held = new AbortController();
        this.#permit = AbortSignal.any([this.#signal, held.signal]);
        setMaxListeners(0, this.#permit);
        if (this.#owesRound) this.#loop.wake();
      }
    });
  }

  async repeat(): Promise<void> {
    const { spec } = this;
    const { wakeup } = this.#loop;
    const clock = spec.everyMs <= pollMsMax ? onTicks(this.#env.clock) : this.#env.clock;
    const goesOn = () => !this.#signal.aborted && this.#fatal === null;
    wakeup.clear();
    if (spec.start !== undefined) await spec.start(this.#signal)?.catch(this.#fail);
    for (let waitMs = spec.delayMs ?? 0; goesOn() && Number.isFinite(waitMs);) {
      if (waitMs > 0) await wakeup.sleep(clock, waitMs);
      wakeup.clear();
      if (goesOn()) waitMs = await this.#round();
    }
    if (this.#fatal === null) await spec.stop?.().catch((error) => this.#failToStop(error));
    if (this.#fatal !== null) throw this.#fatal.error;
  }

  /** Returns the wait before the next round. */
  async #round(): Promise<number> {
    const { clock } = this.#env;
    const permit = this.#permit;
    if (permit.aborted) return this.#skip();
    this.#owesRound = false;
    this.roundMs = clock.monotonic();
    let next: Next;
    try {
      next = await runRound(this.#env, this.#loop, permit, this.#fail);
      this.#throws = 0;
    } catch (error) {
      if (!permit.aborted || error instanceof AssertionError) this.#fail(error);
      next = { waitMs: retryMsOf(this.spec, this.#throws++) };
    }
    const nowMs = clock.monotonic();
    this.roundMs = null;
    // The hold may have ended again, in which case the round is repeated now.
    if (permit.aborted) return 0;
    if (this.#hasFailed || next.isStalled === true) {
      this.failing = { firstMs: this.failing?.firstMs ?? nowMs, lastMs: nowMs };
    } else {
      this.succeededMs = nowMs;
      this.failing = null;
      this.error = null;
    }
    // A task that fails between two rounds counts for the second.
    this.#hasFailed = false;
    return next.waitMs ?? this.spec.everyMs;
  }

  #skip(): number {
    this.#owesRound = true;
    this.#hasFailed = false;
    this.#throws = 0;
    this.failing = null;
    this.error = null;
    return this.spec.everyMs;
  }

  readonly #fail: Fail = (error, fields) => {
    const isStopping = this.#signal.aborted;
    if (error instanceof AssertionError || (errorCode(error) === "closed" && !isStopping)) {
      this.#fatal ??= { error };
      this.#loop.wake();
      return;
    }
    // A shutdown or the hold interrupts a round with errors of all kinds.
    if (isStopping || this.#permit.aborted) return;
    const nowMs = this.#env.clock.monotonic();
    const isRepeat = this.error === errorMessage(error) && nowMs - this.#loggedMs < repeatLogMs;
    this.#hasFailed = true;
    this.error = errorMessage(error);
    if (isRepeat) return;
    this.#loggedMs = nowMs;
    this.#log(`${this.spec.name} failed; retrying later`, error, fields);
  };

  #failToStop(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    this.#log(`${this.spec.name} failed at the shutdown`, error);
  }

  /** An error without a code is a bug, so it is logged with its stack. */
  #log(message: string, error: unknown, fields: Parameters<Fail>[1] = {}): void {
    const { log } = this.#env;
    if (errorCode(error) === null) log.error(message, { ...fields, error });
    else if (this.spec.isQuiet === true)
      log.debug(message, { ...fields, error: errorMessage(error) });
    else log.warn(message, { ...fields, error: errorMessage(error) });
  }
}
