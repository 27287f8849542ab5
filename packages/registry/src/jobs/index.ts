// The public API of the job queue.

import { type Runnable, runnable } from "../meta/loop-runner.ts";
import { jobExecutions } from "./records.store.ts";
import * as queue from "./worker.ts";

export { type CronExpression, parseCron } from "./cron.ts";
export { startExecution, stopExecution } from "./executions.ts";
export type { JobContext, JobKind } from "./job-kind.ts";
export type { Execution } from "./records.store.ts";

export const findExecution = jobExecutions.get;

export type JobWorker = queue.JobWorker & Runnable;

export function createJobWorker(...args: Parameters<typeof queue.createJobWorker>): JobWorker {
  const worker = queue.createJobWorker(...args);
  return Object.assign(worker, runnable(args[0], worker.loop));
}
