// Jobs: clients submit jobs and stop some of them, while workers in several processes share the
// queue and are killed. No accepted job is lost, and none runs twice at once, because a process
// gives up its lease long before another takes it over.

import { ok, type Result } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { Store } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import {
  type Execution,
  findExecution,
  type JobKind,
  startExecution,
  stopExecution,
} from "@sampan/registry/jobs";
import { entriesOf } from "@sampan/registry/meta/invariants";
import { isDiskError } from "../faults/disk-errors.ts";
import type { Client, StepResult, Workload } from "./workload.ts";

export interface JobsTarget {
  readonly store: Store;
  /** Kills one worker, which restarts after a while. */
  killOne(): void;
}

type JobsClient = Client<JobsTarget>;

const vendor = { type: "SIMULATED", id: 0 };
const runsMax = 3;
const workMsMax = 8_000;
/** How long the final check waits for all jobs, including takeovers and retries. */
const endMsMax = 30 * 60_000;

interface Asked {
  readonly id: number;
  /** True if a stop was requested, even if its outcome is unknown. */
  mayBeStopped: boolean;
}

interface Span {
  readonly job: string;
  readonly process: string;
  readonly startMs: number;
  endMs: number;
}

export class Jobs implements Workload<JobsTarget> {
  readonly name = "jobs";
  readonly #world: SimulatedWorld;
  readonly #problem: (text: string) => void;
  readonly #asked: Asked[] = [];
  #open: Span[] = [];
  #names = 0;

  constructor(world: SimulatedWorld, problem: (text: string) => void) {
    this.#world = world;
    this.#problem = problem;
  }

  /** Returns the job kind for the worker in `process`. */
  kind(process: string, isDead: () => boolean): JobKind {
    return {
      name: vendor.type,
      effects: "none",
      runsMax,
      triesMax: 100,
      kept: 10_000,
      run: async ({ env, log }, parameters, signal) => {
        // A killed process can still receive a response from the store, and must not act on it.
        if (isDead()) await new Promise(() => undefined);
        const span = this.#begin(String(parameters["name"]), process);
        try {
          log.info("begins");
          await env.clock.sleep(Number(parameters["ms"]), signal);
          if (env.random.int(20) === 0) throw new Error("chance");
        } finally {
          span.endMs = this.#world.nowMs();
          this.#open = this.#open.filter((other) => other !== span);
        }
      },
    };
  }

  /** Ends the runs of a killed process, or of all processes if it is null. */
  died(process: string | null): void {
    this.#open = this.#open.filter((span) => process !== null && span.process !== process);
  }

  #begin(job: string, process: string): Span {
    const duplicate = this.#open.find((span) => span.job === job);
    if (duplicate !== undefined)
      this.#problem(`${job} runs in ${duplicate.process} and in ${process}`);
    if (this.#open.length >= runsMax) this.#problem(`more than ${runsMax} jobs run at once`);
    const span = { job, process, startMs: this.#world.nowMs(), endMs: Number.POSITIVE_INFINITY };
    this.#open.push(span);
    return span;
  }

  async setUp(): Promise<void> {}

  async step(client: JobsClient, isQuiet: boolean): Promise<StepResult> {
    const { random } = client.env;
    const draw = isQuiet ? 9 : random.int(10);
    if (draw < 5) return this.#ask(client);
    if (draw === 5) return this.#stop(client);
    if (draw === 6 && random.int(4) === 0) {
      client.target.killOne();
      return { operation: "kill", outcome: "done" };
    }
    return this.#look(client);
  }

  async #ask({ env, target }: JobsClient): Promise<StepResult> {
    this.#names += 1;
    const parameters = { name: `job ${this.#names}`, ms: env.random.int(workMsMax) };
    const asked = await attempted(() =>
      startExecution(target.store, {
        vendor,
        trigger: "MANUAL",
        attributes: {},
        tasks: [{ kind: vendor.type, parameters }],
        ...this.#by(),
      }),
    );
    if (asked.type === "ok") this.#asked.push({ id: asked.value.id, mayBeStopped: false });
    return { operation: "ask", outcome: asked.type };
  }

  async #stop({ env, target }: JobsClient): Promise<StepResult> {
    const one = this.#asked[env.random.int(Math.max(1, this.#asked.length))];
    if (one === undefined) return { operation: "stop", outcome: "nothing" };
    one.mayBeStopped = true;
    const stopped = await attempted(() => stopExecution(target.store, one.id, this.#by()));
    return { operation: "stop", outcome: stopped.type };
  }

  /** Uses the world's clock, because the machine's clock jumps by hours. */
  #by() {
    return { actor: "client", nowMs: this.#world.env.clock.now() };
  }

  async #look({ env, target }: JobsClient): Promise<StepResult> {
    const one = this.#asked[env.random.int(Math.max(1, this.#asked.length))];
    if (one === undefined) return { operation: "look", outcome: "nothing" };
    const found = await attempted(async () => ok(await find(target.store, one.id)));
    if (found.type === "ok" && found.value === null) this.#problem(`job ${one.id} is lost`);
    return { operation: "look", outcome: found.type };
  }

  /** Checks that every accepted job ends with a valid status and that the queue is then empty. */
  async check({ env, target }: JobsClient): Promise<readonly string[]> {
    const untilMs = env.clock.monotonic() + endMsMax;
    const wrong: string[] = [];
    for (const { id, mayBeStopped } of this.#asked) {
      let found = await find(target.store, id);
      while (found?.status === "Running" && env.clock.monotonic() < untilMs) {
        await env.clock.sleep(1_000);
        found = await find(target.store, id);
      }
      const isFine = found !== null && hasEndedWell(found, mayBeStopped);
      if (!isFine) wrong.push(`job ${id} is ${found?.status ?? "lost"}: ${found?.message}`);
    }
    // Some submissions with an unknown outcome were also accepted.
    while ((await rowsLeft(target.store)) > 0 && env.clock.monotonic() < untilMs) {
      await env.clock.sleep(1_000);
    }
    const left = await rowsLeft(target.store);
    return left === 0 ? wrong : [...wrong, `${left} rows are left in the queue`];
  }
}

function hasEndedWell({ status, message }: Execution, mayBeStopped: boolean): boolean {
  if (status === "Success") return true;
  if (status === "Stopped") return mayBeStopped;
  // The job's workers were killed repeatedly.
  return status === "Error" && message.includes("lost");
}

const queuePrefix = "SJ";

async function rowsLeft(store: Store): Promise<number> {
  const snapshot = await store.snapshot();
  try {
    return (await entriesOf(snapshot, queuePrefix)).length;
  } finally {
    snapshot.release();
  }
}

async function find(store: Store, id: number): Promise<Execution | null> {
  const snapshot = await store.snapshot();
  try {
    return await findExecution(snapshot, id);
  } finally {
    snapshot.release();
  }
}

type Attempted<Value> =
  | { readonly type: "ok"; readonly value: Value }
  /** The commit failed or is undetermined, the disk failed, or the store was closed. */
  | { readonly type: "unsettled" | "disk" | "closed" };

async function attempted<Value>(
  call: () => Promise<Result<Value, { readonly code: string }>>,
): Promise<Attempted<Value>> {
  try {
    const result = await call();
    return result.ok ? { type: "ok", value: result.value } : { type: "unsettled" };
  } catch (error) {
    if (error instanceof StoreError && error.code === "closed") return { type: "closed" };
    if (error instanceof StoreError || isDiskError(error)) return { type: "disk" };
    throw error;
  }
}
