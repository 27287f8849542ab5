// Retries the requests of one policy. If the remote registry is down or limits the rate, all work
// waits and one probe at a time tests the registry. Any other failure concerns only its artifact.

import { type Env, err, ok, type Result, withAnySignal } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { computeDigest, type RepositoryName } from "@sampan/oci/model";
import { classifyError, classifyFailure, type FailureClass } from "@sampan/oci/remote";
import type { Attempted, Sides } from "./sides.ts";

export interface RetryOptions {
  /** The remote repository to probe. */
  readonly repository: RepositoryName;
  readonly signal: AbortSignal;
  /** Monotonic time at which a manual or scheduled execution began; null waits out any outage. */
  readonly startedMs: number | null;
  onRetry?(message: string): void;
}

const triesMax = 3;
const retryMs = 200;
/** With the probe's timeout, `maxMs` bounds the delay until catch-up begins. */
const backoff = { firstMs: 500, maxMs: 15_000, jitter: 0.5 };
const probeMsMax = 10_000;
const retryAfterMsMax = 600_000;
/** A manual or scheduled execution fails once an outage has lasted this long. */
const outageMsMax = 20_000;
/** After this many refused logins in a row the password is probably wrong for all repositories. */
const refusalsMax = 32;
const probeDigest = computeDigest(Buffer.from("sampan replication probe"));

export class Retries {
  readonly #env: Env;
  readonly #sides: Sides;
  readonly #onChange: (error: string) => void;
  readonly #probing = new Semaphore(1);
  #outage: { readonly message: string; readonly untilMs: number } | null = null;
  /** These are reset by a success. Times are monotonic. */
  #failingSinceMs: number | null = null;
  #failures = 0;
  #refusals = 0;
  #waiting = 0;

  /** `onChange` receives the cause of an outage, and an empty text at its end. */
  constructor(env: Env, sides: Sides, onChange: (error: string) => void) {
    this.#env = env;
    this.#sides = sides;
    this.#onChange = onChange;
  }

  /** True while work is waiting for the registry. */
  get isWaiting(): boolean {
    return this.#waiting > 0;
  }

  /** Rejects only if the signal is aborted. */
  async run<Value>(
    attempt: () => Attempted<Value>,
    options: RetryOptions,
  ): Promise<Result<Value, FailureClass>> {
    const { signal } = options;
    for (let tries = 1; ;) {
      const outage = await this.#awaitRegistry(options);
      if (outage !== null) return err({ retryable: true, message: outage, retryAfterMs: null });
      let failure: FailureClass;
      let code = "thrown";
      try {
        const result = await attempt();
        if (result.ok) {
          this.#failingSinceMs = null;
          this.#failures = 0;
          this.#refusals = 0;
          return result;
        }
        failure = classifyFailure(result.error);
        code = result.error.code;
      } catch (error) {
        failure = classifyError(error);
      }
      signal.throwIfAborted();
      if (code === "unauthorized" && ++this.#refusals >= refusalsMax) this.#backOff(failure);
      if (!failure.retryable || code === "unauthorized" || code === "denied") return err(failure);
      if (code === "too-many-requests") this.#backOff(failure);
      else if (code === "thrown" && this.#outage === null) await this.#probe(options);
      if (this.#outage === null) {
        if (tries === triesMax) return err(failure);
        await this.#env.clock.sleep(retryMs * tries, signal);
        tries += 1;
      }
      options.onRetry?.(failure.message);
    }
  }

  /** Returns null when the registry is available, or the cause if the caller has to give up. */
  async #awaitRegistry(options: RetryOptions): Promise<string | null> {
    const { clock } = this.#env;
    const { signal, startedMs } = options;
    this.#waiting += 1;
    try {
      for (let outage = this.#outage; outage !== null; outage = this.#outage) {
        const nowMs = clock.monotonic();
        const sinceMs = Math.max(
          startedMs ?? Number.POSITIVE_INFINITY,
          this.#failingSinceMs ?? nowMs,
        );
        const giveUpMs = sinceMs + outageMsMax;
        if (nowMs >= giveUpMs) return outage.message;
        if (nowMs < outage.untilMs) {
          await clock.sleep(Math.ceil(Math.min(outage.untilMs, giveUpMs) - nowMs), signal);
        } else {
          await this.#probe(options);
        }
      }
      return null;
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Starts, extends or ends the outage. Any answer below status 500 shows that the registry is up. */
  #probe({ repository, signal }: RetryOptions): Promise<void> {
    const seen = this.#outage;
    const probe = async (): Promise<void> => {
      if (this.#outage !== seen) return;
      const timeout = new AbortController();
      const timer = this.#env.clock.timer(probeMsMax, () =>
        timeout.abort(new Error(`the registry did not answer within ${probeMsMax / 1_000} s`)),
      );
      try {
        await withAnySignal([signal, timeout.signal], (either) =>
          this.#sides.connected(async (remote) => {
            await remote.repository(repository).headBlob(probeDigest, either);
            return ok(null);
          }),
        );
        if (this.#outage !== seen || seen === null) return;
        this.#outage = null;
        this.#onChange("");
      } catch (error) {
        const failure = classifyError(timeout.signal.aborted ? timeout.signal.reason : error);
        signal.throwIfAborted();
        this.#backOff({ ...failure, message: failure.message.replace(probeDigest, "…") });
      } finally {
        timer.cancel();
      }
    };
    return this.#probing.run(1, probe, { signal });
  }

  #backOff({ message, retryAfterMs }: FailureClass): void {
    const nowMs = this.#env.clock.monotonic();
    if (this.#outage !== null && nowMs < this.#outage.untilMs) return;
    const pauseMs = backoffMs(backoff, this.#failures++, this.#env.random.fraction());
    const waitMs = Math.max(pauseMs, Math.min(retryAfterMs ?? 0, retryAfterMsMax));
    if (this.#outage?.message !== message) this.#onChange(message);
    this.#outage = { message, untilMs: nowMs + waitMs };
    this.#failingSinceMs ??= nowMs;
  }
}
