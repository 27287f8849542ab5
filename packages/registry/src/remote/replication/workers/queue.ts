// The job queue REPLICATION. Only schedules are jobs, but pausing or stopping the queue also applies to the
// copies and deletions of every policy, as it does in Harbor.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  isPaused,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import { listExecutions, putExecution } from "../executions/executions.store.ts";
import { findPolicy, listPolicies, replicationJob } from "../policies/policies.store.ts";
import { followsEvents } from "../policies/policy.core.ts";
import { queueStops, signalWork } from "./changes.store.ts";

export function isQueuePaused(reader: Reader): Promise<boolean> {
  return isPaused(reader, replicationJob);
}

/** Stops every execution in progress and every queued change. */
export async function stopQueue(
  store: Store,
  { nowMs }: Actor,
): Promise<Result<null, CommitFailure>> {
  for (const { id } of await withSnapshot(store, listPolicies)) {
    const stopped = await runTransaction<null, never>(store, async (transaction) => {
      const policy = await findPolicy(transaction, id);
      if (policy === null) return ok(null);
      for (const execution of await listExecutions(transaction, id, { index: "open" })) {
        putExecution(transaction, { ...execution, isStopping: true });
      }

      if (followsEvents(policy)) queueStops.put(transaction, { policy: id }, { atMs: nowMs });
      signalWork(transaction, id);
      return ok(null);
    });
    if (!stopped.ok) return stopped;
  }
  return ok(null);
}
