// The public API of the job queue.

import { jobExecutions } from "./records.store.ts";

export { runLoops } from "../meta/loop-runner.ts";
export { type CronExpression, parseCron } from "./cron.ts";
export { startExecution, stopExecution } from "./executions.ts";
export type { JobContext, JobKind } from "./job-kind.ts";
export type { Execution } from "./records.store.ts";
export { createJobWorker, type JobWorker } from "./worker.ts";

export const findExecution = jobExecutions.get;
