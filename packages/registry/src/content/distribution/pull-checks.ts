// Enforces the minimums on pulls, by running a check a second time with their settings.

import type { PullCheck } from "./pull-check.ts";

/** The minimum comes first, since no change to the project lifts its denial. */
export function withMinimum(own: PullCheck, { checksSigningTools = false } = {}): PullCheck[] {
  const minimum: PullCheck = {
    name: own.name,
    checksSigningTools,
    modeOf: (project) => (project.minimum === undefined ? "off" : own.modeOf(project.minimum)),
    async check(pull) {
      const project = pull.project.minimum ?? pull.project;
      const reason = await own.check({ ...pull, project, isMinimum: true });
      return reason && `${reason} (a system administrator set this minimum for all projects)`;
    },
  };
  return [minimum, own];
}
