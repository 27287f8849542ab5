// Concurrency primitives. They use only promises and the Env's clock, so a simulated run replays exactly.

export { Channel } from "./channel.ts";
export { Mutex } from "./mutex.ts";
export { type PeriodicTask, runPeriodically, sleepUnlessAborted } from "./periodic.ts";
export { Semaphore } from "./semaphore.ts";
export { unlessAborted } from "./unless-aborted.ts";
