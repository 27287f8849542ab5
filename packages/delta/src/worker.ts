// The thread of the codec. It runs one task at a time, and writes the output to the file that it is given.

import { writeFileSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { runTask, type Task } from "./tasks.ts";

export interface WorkerRequest {
  readonly task: Task;
  readonly output: number;
}

parentPort?.on("message", ({ task, output }: WorkerRequest) => {
  const before = process.threadCpuUsage();
  const result = runTask(task, (chunk) => writeFileSync(output, chunk));
  const { system, user } = process.threadCpuUsage(before);
  parentPort?.postMessage({ result, cpuMs: (system + user) / 1000 });
});
