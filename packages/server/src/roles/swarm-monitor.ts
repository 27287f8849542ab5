// Runs the swarm's health checks in an agent or a standalone supernode.

import type { Env } from "@sampan/env";
import {
  bindChecks,
  clockLeap,
  createHealthMonitor,
  createHealthReporter,
  runHealthRounds,
  statusOf,
} from "@sampan/env/health";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { type SwarmView, swarmChecks } from "@sampan/registry/swarm-health";

export interface SwarmMonitor {
  /** Runs all checks. They read only memory, so the admin port may do so for each request. */
  report(): Promise<Pick<ApiHealthReport, "status" | "findings">>;
  /** Keeps the metric and the log up to date until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

export function createSwarmMonitor(env: Env, view: () => SwarmView, version: string): SwarmMonitor {
  const { clock } = env;
  const monitor = createHealthMonitor(clock, [
    ...bindChecks({ clock, version, view }, swarmChecks),
    ...bindChecks({ clock }, [clockLeap]),
  ]);
  const publish = createHealthReporter(env);
  const refresh = async (which: "all" | "due"): Promise<void> => {
    await monitor.refresh(which);
    publish(monitor.findings());
  };
  return {
    async report() {
      await refresh("all");
      const findings = monitor.findings().map(({ sinceMs, page: _page, ...finding }) => ({
        ...finding,
        since: new Date(sinceMs).toISOString(),
      }));
      return { status: statusOf(findings), findings };
    },
    run: (signal) => runHealthRounds(env, () => refresh("due"), signal),
  };
}
