// The public API of the job queue.

export { type CronExpression, parseCron } from "./cron.ts";
export { startExecution, stopExecution } from "./executions.ts";
export type { JobContext, JobKind } from "./job-kind.ts";
export { type Execution, findExecution } from "./records.ts";
export { createJobWorker, type JobWorker } from "./worker.ts";
