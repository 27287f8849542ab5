// Batched tasks: one coprocessor request that also names other regions of the store. Each task passes
// the same checks as a request of its own.

import type { Draft } from "../../proto/codec.ts";
import type { StoreBatchTaskResponse } from "../../proto/coprocessor.ts";
import type { Command, Commands } from "../commands.ts";

/**
 * The tasks beyond either limit, or after one that missed its deadline, get no response. TiDB sends them
 * again on their own.
 */
const tasksMax = 256;
const responseBytesMax = 32 * 1024 * 1024;

export function withBatchedTasks(commands: Commands): Commands {
  const run = commands.coprocessor;
  if (run === undefined) return commands;
  const coprocessor: Command<"coprocessor"> = async (request, call) => {
    const response = await run(request, call);
    const { context, tasks } = request;
    if (tasks.length === 0 || context === null) return response;
    const batchResponses: Draft<StoreBatchTaskResponse>[] = [];
    let bytes = response.data?.length ?? 0;
    let isBusy = response.regionError?.serverIsBusy != null;
    for (const { ranges, taskId, ...region } of tasks.slice(0, tasksMax)) {
      if (bytes > responseBytesMax || isBusy || call.signal.aborted) break;
      // A task's response cannot say where a page ends.
      const task = { ...request, context: { ...context, ...region }, ranges, pagingSize: 0n };
      const { data, regionError, locked, otherError, execDetailsV2 } = await run(task, call);
      batchResponses.push({ taskId, data, regionError, locked, otherError, execDetailsV2 });
      isBusy = regionError?.serverIsBusy != null;
      bytes += data?.length ?? 0;
    }
    return { ...response, batchResponses };
  };
  return { ...commands, coprocessor };
}
