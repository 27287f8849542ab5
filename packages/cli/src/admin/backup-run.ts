// `sampan backup run`: starts a registry's scheduled backup now.

import { setTimeout as sleep } from "node:timers/promises";
import { CommandFailure } from "../failure.ts";
import { printable, printJson } from "../output.ts";
import { backupStatusVerb } from "./backup-status.ts";
import { type Verb, verb } from "./client/verb.ts";

const pollMs = 500;

export const backupRunVerb: Verb = verb<{ wait?: boolean }>({
  name: "run",
  description:
    "Start the registry's scheduled backup now. It goes to the destination of --backup-to, and " +
    "deletes the backups beyond --backup-keep.",
  options: [{ flags: "--wait", means: "wait for the backup, and exit as `backup status` does" }],
  examples: ["sampan backup run --wait"],
  async run(call) {
    const { server, terminal, options } = call;
    const { body: run } = await server.demand("POST /system/backups/runs");
    if (options.wait !== true) {
      if (options.json === true) printJson(terminal, run);
      else terminal.out(`requested a backup to ${printable(run.destination)}\n`);
      return;
    }
    for (;;) {
      const { schedule } = (await server.demand("GET /system/backups")).body;
      if (schedule === undefined) {
        const cause =
          "another registry has the schedule; run `sampan backup status` against that one";
        throw new CommandFailure(`requested a backup, but cannot wait for it: ${cause}`);
      }
      if (schedule.requested !== true) return await backupStatusVerb.run(call);
      await sleep(pollMs);
    }
  },
});
