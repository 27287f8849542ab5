// A credential that is read again while it is in use, so that it can be rotated without a restart.
// The last good value stays in force while its source is unreadable or invalid.

import type { Env } from "../env.ts";
import type { Result } from "../result.ts";
import { sleepUnlessAborted } from "./periodic.ts";
import { SingleFlight } from "./single-flight.ts";

export interface ReloadableOptions<Value> {
  /** Names the value in the log: `TLS certificate`. */
  readonly noun: string;
  readonly first: Value;
  /** Values are compared as JSON. The error is one line that quotes no secret. */
  readonly read: () => Promise<Result<Value, string>>;
  /**
   * A new value counts only if a second read, a moment later, agrees. This is for passwords and
   * pairs of keys, in which `read` cannot recognize half of a change.
   */
  readonly mustSettle?: boolean;
  /** Installs a new value. If it throws, the old one stays. */
  readonly replace?: (value: Value) => void | Promise<void>;
}

const settleMs = 200;
/** How long `latest` waits for a source that hangs. */
const waitMsMax = 2_000;

export class Reloadable<Value> {
  readonly #env: Pick<Env, "clock" | "log">;
  readonly #options: ReloadableOptions<Value>;
  readonly #reloads = new SingleFlight<null, void>();
  readonly #waits = new SingleFlight<null, void>();
  #current: Value;
  #readMs: number;
  #problem = "";

  constructor(env: Pick<Env, "clock" | "log">, options: ReloadableOptions<Value>) {
    this.#env = env;
    this.#options = options;
    this.#current = options.first;
    this.#readMs = env.clock.monotonic();
  }

  /** Returns the same object until the value changes. */
  get current(): Value {
    return this.#current;
  }

  /** Reloads first, unless the last read is younger than `ageMsMax`. */
  async latest(ageMsMax = 0): Promise<Value> {
    const { clock } = this.#env;
    const isHung = this.#reloads.size > 0 && this.#waits.size === 0;
    if (isHung || clock.monotonic() - this.#readMs < ageMsMax) return this.#current;
    await this.#waits.run(null, async () => {
      const done = new AbortController();
      void this.#reloads.run(null, () => this.#reload()).then(() => done.abort());
      await sleepUnlessAborted(clock, waitMsMax, done.signal);
    });
    return this.#current;
  }

  async #reload(): Promise<void> {
    const { clock, log } = this.#env;
    const problem = await this.#adopt().catch(String);
    this.#readMs = clock.monotonic();
    // Each problem is logged once, not at every read.
    if (problem !== "" && problem !== this.#problem) {
      log.error(`${problem}; the old ${this.#options.noun} stays in use`);
    }
    this.#problem = problem;
  }

  /** Returns the problem, or an empty string. */
  async #adopt(): Promise<string> {
    const { noun, read, mustSettle = false, replace } = this.#options;
    const found = await read();
    if (!found.ok) return found.error;
    if (isSame(found.value, this.#current)) return "";
    if (mustSettle) {
      await this.#env.clock.sleep(settleMs);
      if (!isSame(found, await read())) return "";
    }
    await replace?.(found.value);
    this.#current = found.value;
    this.#env.log.info(`reloaded the ${noun}`);
    return "";
  }
}

function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
