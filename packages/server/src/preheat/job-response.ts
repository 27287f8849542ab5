// Formats a preheat job with the fields that Harbor's Dragonfly driver reads. Pure.

import type { PreheatNodeStatus, PreheatState, PreheatStatus } from "@sampan/p2p/supernode";

/** Harbor fails a job in any state other than PENDING and SUCCESS, so a running job is PENDING. */
const states: Readonly<Record<PreheatState, string>> = {
  pending: "PENDING",
  running: "PENDING",
  succeeded: "SUCCESS",
  failed: "FAILURE",
  cancelled: "FAILURE",
};

const legacyStates: Readonly<Record<PreheatState, string>> = {
  pending: "WAITING",
  running: "RUNNING",
  succeeded: "SUCCESS",
  failed: "FAILED",
  cancelled: "FAILED",
};

/** `preheat` is an extension of Dragonfly's API, with the progress of each node. */
export function formatJob(job: PreheatStatus): object {
  const state = states[job.state];
  const task = ({ name }: PreheatNodeStatus) => ({ url: job.subject, hostname: name, ip: "" });
  const result = {
    scheduler_cluster_id: 1,
    success_tasks: job.nodes.filter((node) => node.state === "succeeded").map(task),
    failure_tasks: job.nodes
      .filter((node) => node.error !== null)
      .map((node) => ({ ...task(node), description: `${node.state}: ${node.error}` })),
  };
  return {
    id: job.id,
    type: "preheat",
    state,
    created_at: timeOf(job.createdMs),
    updated_at: timeOf(job.finishedMs ?? job.createdMs),
    result: { state, job_states: [{ state, error: errorOf(job), results: [result] }] },
    preheat: job,
  };
}

export function formatLegacyJob(job: PreheatStatus): object {
  return {
    ID: String(job.id),
    status: legacyStates[job.state],
    startTime: timeOf(job.createdMs),
    ...(job.finishedMs === null ? {} : { finishTime: timeOf(job.finishedMs) }),
    errorMsg: errorOf(job),
  };
}

function errorOf({ error, state }: PreheatStatus): string {
  return state === "cancelled" ? "the job was cancelled" : (error ?? "");
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}
