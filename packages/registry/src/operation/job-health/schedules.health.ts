// Checks the outcome of scheduled jobs.

import type { HealthCheck, Problem } from "@sampan/env/health";
import type { Reader } from "@sampan/kv/txn";
import {
  type CheckDeps,
  type Execution,
  jobExecutions,
  listExecutions,
  listSchedules,
  type Schedule,
  withoutSecrets,
  withSnapshot,
} from "../../base/index.ts";
import { findPolicy, retentionJob } from "../../delivery/index.ts";

/** The schedules whose history is read, and the executions of each. */
const historiesMax = 200;
const executionsMax = 20;

/** The command that runs a system job now. */
const commands: Readonly<Record<string, string>> = {
  GARBAGE_COLLECTION: "sampan gc run",
  PURGE_AUDIT_LOG: "sampan audit purge run",
  SCAN_ALL: "sampan scan all",
};

export const scheduleFailed: HealthCheck<CheckDeps> = {
  name: "schedule-failed",
  title: "A scheduled job failed",
  severity: "warning",
  description: "The last run of a scheduled job failed.",
  remedy: "Fix the cause in `sampan job logs ID`, and run the job again.",
  intervalMs: 5 * 60_000,
  run: ({ store }) =>
    withSnapshot(store, async (reader) => {
      const failed: Schedule[] = [];
      const undecided: Schedule[] = [];
      const schedules = await listSchedules(reader);
      const ids = schedules.map(({ lastExecution }) => lastExecution);
      const executions = await jobExecutions.getMany(reader, ids);
      for (const [at, schedule] of schedules.entries()) {
        const status = executions[at]?.status ?? "Success";
        if (status !== "Success") (status === "Error" ? failed : undecided).push(schedule);
      }
      const suspects = [...failed, ...undecided].slice(0, historiesMax);
      return (await Promise.all(suspects.map((each) => problemsOf(reader, each)))).flat();
    }),
};

/** A run that is in progress or was stopped, and a manual dry run, leave the finding as it is. */
function isDecisive({ status, trigger, attributes }: Execution): boolean {
  const isDryRun = attributes["dry_run"] === true || attributes["isDryRun"] === true;
  return (status === "Success" || status === "Error") && !(isDryRun && trigger === "MANUAL");
}

async function problemsOf(reader: Reader, { vendor }: Schedule): Promise<Problem[]> {
  const last = (await listExecutions(reader, vendor, { limit: executionsMax })).find(isDecisive);
  if (last?.status !== "Error") return [];
  const policy = vendor.type === retentionJob ? await findPolicy(reader, vendor.id) : null;
  const command = policy ? `sampan retention run ${policy.project}` : commands[vendor.type];
  const again = command === undefined ? "wait for the next run" : `run \`${command}\``;
  return [
    {
      object: vendor.id === 0 ? vendor.type : `${vendor.type} ${policy?.project ?? vendor.id}`,
      message: `The last run failed: ${withoutSecrets(last.message)}.`,
      remedy: `Fix the cause in \`sampan job logs ${last.firstTask}\`, and ${again}.`,
      page: "/admin/jobs/schedules",
      sinceMs: last.updateMs,
    },
  ];
}
