// `sampan backup status`: the results of a registry's backups, and its schedule.

import type { ApiBackupOutcome } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printObject } from "./client/results.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Verb, verb } from "./client/verb.ts";

export const backupStatusVerb: Verb = verb({
  name: "status",
  description:
    "Show the last and next backups of a registry. The exit code is 1 if the last scheduled backup " +
    "failed or none has succeeded, and 6 if it lacks blobs. Without a schedule, manual backups count.",
  examples: ["sampan backup status"],
  async run(call) {
    const { body: status } = await call.server.demand("GET /system/backups");
    const { schedule, manual, running_since: starts } = status;
    const since = starts.map((time) => `since ${wholeSeconds(time)}`).join(", ");
    const facts = {
      running: since || (schedule?.running ? "yes" : "no"),
      schedule: schedule ? `${schedule.cron}, to ${schedule.destination}` : "none; see --backup-to",
      "last success": schedule && (describe(schedule.last_success) ?? "never"),
      "last failure": describe(schedule?.last_failure),
      next: wholeSeconds(schedule?.next_time),
      "last manual success": describe(manual.last_success) ?? "never",
      "last manual failure": describe(manual.last_failure),
    };
    printObject(call, { title: `backups of ${call.server.url}`, facts, json: status });
    const isFailing = schedule
      ? schedule.failures > 0
      : (manual.last_failure?.time ?? "") > (manual.last_success?.time ?? "");
    if (isFailing) throw new CommandFailure("the last backup failed");
    if (!(schedule ?? manual).last_success) throw new CommandFailure("no backup has succeeded yet");
    if (schedule?.last_success?.warning) throw new CommandFailure("the last backup lacks blobs", 6);
  },
});

function describe(outcome: ApiBackupOutcome | undefined): string | undefined {
  if (outcome === undefined) return undefined;
  const { time, destination, error, warning } = outcome;
  return `${wholeSeconds(time)}, ${error ?? `to ${destination}`}${warning ? `; ${warning}` : ""}`;
}
