// Batched tasks: one coprocessor request that also names other regions of the store. Each task passes
// the same checks as a request of its own.

import type { Maybe } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type { Request, Response, StoreBatchTaskResponse } from "../../proto/coprocessor.ts";
import type { Call } from "../../rpc/handlers.ts";

/**
 * The tasks beyond either limit, or after one that missed its deadline, get no response. TiDB sends them
 * again on their own.
 */
const tasksMax = 256;
const responseBytesMax = 4 * 1024 * 1024;

type RunTask = (task: Request) => Maybe<Draft<Response>>;

export function runWithTasks(request: Request, call: Call, run: RunTask): Maybe<Draft<Response>> {
  return request.tasks.length === 0 ? run(request) : runAll(request, call, run);
}

async function runAll(request: Request, call: Call, run: RunTask): Promise<Draft<Response>> {
  const response = await run(request);
  const { context, tasks } = request;
  if (context === null) return response;
  const batchResponses: Draft<StoreBatchTaskResponse>[] = [];
  let bytes = response.data?.length ?? 0;
  let isBusy = response.regionError?.serverIsBusy != null;
  for (const { ranges, taskId, ...region } of tasks.slice(0, tasksMax)) {
    if (bytes > responseBytesMax || isBusy || call.signal.aborted) break;
    // A task's response cannot say where a page ends.
    const task = { ...request, context: { ...context, ...region }, ranges, pagingSize: 0n };
    const { data, regionError, locked, otherError, execDetailsV2 } = await run(task);
    batchResponses.push({ taskId, data, regionError, locked, otherError, execDetailsV2 });
    isBusy = regionError?.serverIsBusy != null;
    bytes += data?.length ?? 0;
  }
  return { ...response, batchResponses };
}
