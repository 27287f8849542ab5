// Deletes the executions, tasks and logs of a deleted preheat policy.

import type { Store } from "@sampan/kv/txn";
import { type JobKind, listExecutions, sweepExecutions, withSnapshot } from "../../base/index.ts";
import { preheatJob, scheduleJob, sweepJob } from "./records.store.ts";

export function createSweepJob(store: Store): JobKind {
  return {
    name: sweepJob,
    effects: "none",
    runsMax: 1,
    triesMax: 20,
    kept: 10,
    async run(_context, parameters) {
      for (const type of [scheduleJob, preheatJob]) {
        const vendor = { type, id: Number(parameters["id"]) };
        await sweepExecutions(store, vendor, 0);
        const [left] = await withSnapshot(store, (reader) => listExecutions(reader, vendor));
        if (left !== undefined) throw new Error(`execution ${left.id} has not ended yet`);
      }
    },
  };
}
