// Imports the module whose URL is the worker's data. `--import tsx` applies only to the main thread,
// so a process that runs from source needs tsx registered again here. An installed one never does.

import { workerData } from "node:worker_threads";

if (workerData.endsWith(".ts") && process.execArgv.some((option) => /\btsx\b/.test(option))) {
  const { register } = await import("tsx/esm/api");
  register();
}
await import(workerData);
