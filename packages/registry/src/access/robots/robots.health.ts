// Finds robot accounts whose expiry is about to break their clients, or has just done so.

import { type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import { type CheckDeps, withSnapshot } from "../../base/index.ts";
import { expiryOf, scanRobots } from "./robots.store.ts";

const noticeDays = 7;

export const robotExpiry: HealthCheck<CheckDeps> = {
  name: "robot-expiry",
  title: "Expiry of a robot",
  severity: "warning",
  description:
    "An enabled robot with a lifetime of over 7 days expires within 7 days, or expired in the last 7.",
  remedy: "`sampan robot renew ROBOT`, or `sampan robot disable ROBOT`",
  intervalMs: 15 * 60_000,
  run: ({ env, store }) =>
    withSnapshot(store, async (reader) => {
      const problems: Problem[] = [];
      for await (const robot of scanRobots(reader)) {
        const expiresS = expiryOf(robot);
        if (expiresS === null || robot.disabled || robot.durationDays <= noticeDays) continue;
        const leftMs = expiresS * 1_000 - env.clock.now();
        if (Math.abs(leftMs) > noticeDays * 86_400_000) continue;
        const { project, name } = robot;
        const object = project === null ? name : `${project.name}+${name}`;
        const word = shellWord(object);
        const time = new Date(expiresS * 1_000).toISOString().slice(0, 16).replace("T", " at ");
        problems.push({
          object,
          message: `The robot account ${leftMs > 0 ? "expires" : "expired"} on ${time} UTC.`,
          remedy:
            `Run \`sampan robot renew ${word}\`, ` +
            `or if it is not needed, \`sampan robot disable ${word}\`.`,
          page: project === null ? "/admin/robots" : `/projects/${project.name}/robots`,
        });
      }
      return problems;
    }),
};
