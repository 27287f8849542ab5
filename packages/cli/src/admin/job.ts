// `sampan job`: background jobs, their queues and their schedules.

import type { ApiWorker } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printList, printRows } from "./client/lists.ts";
import { printLog } from "./client/recurring.ts";
import { printDone, printObject } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Call, type Noun, verb } from "./client/verb.ts";
import { counted } from "./retention/policy.ts";

const list = verb({
  name: "list",
  description: "List running jobs.",
  quiet: "the IDs",
  notes: "For finished jobs, see: sampan gc history, sampan audit purge history",
  examples: ["sampan job list"],
  async run(call) {
    await printRows(call, [await readRunning(call.server)], {
      plural: "running jobs",
      name: ({ job_id }) => job_id,
      columns: {
        ID: ({ job_id }) => job_id,
        JOB: ({ job_name }) => job_name?.toLowerCase(),
        STARTED: ({ start_at }) => wholeSeconds(start_at),
        WORKER: ({ pool_id }) => pool_id,
      },
    });
    await noteReplications(call);
  },
});

/** The workers of replication are not among those of the job service. */
async function noteReplications({ server, terminal }: Call): Promise<void> {
  const query = { status: "InProgress", page_size: 1 } as const;
  const answer = await server.ask("GET /replication/executions", { query });
  const count = answer.ok ? Number(answer.headers.get("x-total-count")) : 0;
  if (count === 0) return;
  const running = counted(count, "replication execution");
  terminal.err(`sampan: not listed: ${running} in progress; see: sampan replication status\n`);
}

const jobWord = { "<ID>": "the job ID" } as const;

const show = verb({
  name: "show",
  words: jobWord,
  description: "Show a running job.",
  examples: ["sampan job show 12"],
  async run(call, id) {
    const job = (await readRunning(call.server)).find(({ job_id }) => job_id === id);
    if (job === undefined) {
      throw new CommandFailure(`job ${id} is not running; for its log, see sampan job logs ${id}`);
    }
    printObject(call, {
      title: `job ${id}`,
      facts: {
        kind: job.job_name?.toLowerCase(),
        started: wholeSeconds(job.start_at),
        heartbeat: wholeSeconds(job.checkin_at),
        worker: job.pool_id,
      },
      json: job,
    });
  },
});

const logs = verb({
  name: "logs",
  words: jobWord,
  description: "Print the log of a job.",
  examples: ["sampan job logs 12"],
  async run(call, id) {
    const log = await call.server.demand("GET /jobservice/jobs/:job/log", { params: { job: id } });
    printLog(call, id, log.text);
  },
});

const stop = verb({
  name: "stop",
  words: { "<ID>": "the job ID, or all" },
  description: "Stop a running or pending job.",
  examples: ["sampan job stop 12", "sampan job stop all"],
  async run(call, id) {
    const { headers } = await call.server.demand("PUT /jobservice/jobs/:job", {
      params: { job: id },
    });
    const status = headers.get("x-job-status");
    if (id !== "all" && status === null) {
      throw new CommandFailure(`job ${id} not found; see sampan job list`);
    }
    if (id !== "all" && status !== "Running" && status !== "Pending") {
      throw new CommandFailure(
        `cannot stop job ${id}: it has already finished; see sampan job logs ${id}`,
      );
    }
    const text = id === "all" ? "stopping all jobs" : `stopping job ${id}`;
    printDone(call, { text, json: { id } });
  },
});

const queues = verb({
  name: "queues",
  description: "List job queues and their pending jobs.",
  quiet: "the queue names",
  examples: ["sampan job queues"],
  run: (call) =>
    printList(call, "GET /jobservice/queues", {
      plural: "queues",
      name: ({ job_type }) => job_type?.toLowerCase(),
      columns: {
        KIND: ({ job_type }) => job_type?.toLowerCase(),
        WAITING: ({ count }) => count,
        SINCE: ({ count, latency }) => (count ? `${latency} s` : undefined),
        STATE: ({ paused }) => (paused ? "paused" : "open"),
      },
    }),
});

const schedules = verb({
  name: "schedules",
  description: "List job schedules.",
  examples: ["sampan job schedules"],
  run: (call) =>
    printList(call, "GET /schedules", {
      plural: "schedules",
      name: ({ id }) => id,
      columns: {
        KIND: ({ vendor_type }) => vendor_type?.toLowerCase(),
        CRON: ({ cron }) => cron,
        CHANGED: ({ update_time }) => wholeSeconds(update_time),
      },
    }),
});

export const jobNoun: Noun = {
  name: "job",
  description: "List, stop and pause background jobs.",
  verbs: [list, show, logs, stop, queues, queueVerb("pause"), queueVerb("resume"), schedules],
};

async function readRunning(server: ServerClient): Promise<readonly ApiWorker[]> {
  const { body } = await server.demand("GET /jobservice/pools/:pool/workers", {
    params: { pool: "all" },
  });
  return body.filter(({ job_id }) => (job_id ?? "") !== "");
}

function queueVerb(action: "pause" | "resume") {
  return verb({
    name: action,
    words: { "<KIND>": "a queue shown by sampan job queues, or all" },
    description:
      action === "pause"
        ? "Pause a job queue. Running jobs continue."
        : "Resume a paused job queue.",
    examples: [`sampan job ${action} purge_audit_log`],
    async run(call, kind) {
      await call.server.demand("PUT /jobservice/queues/:queue", {
        params: { queue: kind },
        body: { action },
      });
      const text = `${action === "pause" ? "paused" : "resumed"} queue ${kind}`;
      printDone(call, { text, json: { kind, paused: action === "pause" } });
    },
  });
}
