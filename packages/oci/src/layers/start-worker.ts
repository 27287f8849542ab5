// Starts a worker thread, whether this process runs from source or compiled.

import { type ResourceLimits, Worker } from "node:worker_threads";

export function startWorker(entryPoint: URL, resourceLimits: ResourceLimits): Worker {
  const starter = new URL("./worker-start.mjs", import.meta.url);
  return new Worker(starter, { workerData: entryPoint.href, resourceLimits });
}
