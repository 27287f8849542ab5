// The public API of the job queue.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Effects } from "../meta/hold.ts";
import { type Runnable, runnable } from "../meta/loop-runner.ts";
import type { JobKind as DeclaredKind } from "./job-kind.ts";
import { jobExecutions } from "./records.store.ts";
import * as queue from "./worker.ts";

export { type CronExpression, parseCron } from "./cron.ts";
export { startExecution, stopExecution } from "./executions.ts";
export type { Execution } from "./records.store.ts";

export const findExecution = jobExecutions.get;

export interface JobKind extends Omit<DeclaredKind, "effects"> {
  /** Without it, the tasks wait after lost commits and in a copy. With "none", they never wait. */
  readonly effects?: DeclaredKind["effects"];
}

export interface JobWorker extends Omit<queue.JobWorker, "loop" | "readHeld">, Runnable {}

const unknownEffects: Effects = ["deletes-by-rule", "sends", "acts-as-original"];

export function createJobWorker(
  env: Env,
  { store, kinds }: { readonly store: Store; readonly kinds: readonly JobKind[] },
  options: queue.WorkerOptions,
): JobWorker {
  const worker = queue.createJobWorker(env, { store, kinds: kinds.map(withEffects) }, options);
  return Object.assign(worker, runnable(env, worker.loop));
}

/** A kind may be an instance of a class, whose methods a spread would lose. */
function withEffects(kind: JobKind): DeclaredKind {
  const { name, effects = unknownEffects, runsMax, triesMax, kept, hasLongSteps = false } = kind;
  return {
    name,
    effects: typeof effects === "function" ? effects.bind(kind) : effects,
    runsMax,
    triesMax,
    kept,
    hasLongSteps,
    run: kind.run.bind(kind),
    ...(kind.stopOtherWork && { stopOtherWork: kind.stopOtherWork.bind(kind) }),
    ...(kind.countOtherWork && { countOtherWork: kind.countOtherWork.bind(kind) }),
  };
}
