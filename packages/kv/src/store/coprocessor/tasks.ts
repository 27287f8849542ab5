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
const responseBytesMax = 32 * 1024 * 1024;

export async function runWithTasks(
  request: Request,
  call: Call,
  run: (task: Request) => Maybe<Draft<Response>>,
): Promise<Draft<Response>> {
  const response = await run(request);
  const { context, tasks } = request;
  if (tasks.length === 0 || context === null) return response;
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
