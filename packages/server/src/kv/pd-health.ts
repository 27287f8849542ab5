// Reports findings in the metrics and the log: those of this node, and on PD's leader the cluster's.

import { type Env, errorMessage } from "@sampan/env";
import {
  bindChecks,
  clockLeap,
  createHealthMonitor,
  createHealthReporter,
  type Finding,
  findMute,
  type HealthMonitor,
  runHealthRounds,
} from "@sampan/env/health";
import {
  type ClusterCheckDeps,
  type ClusterState,
  clusterChecks,
  readPeerCertificate,
  stateRequest,
} from "@sampan/kv/health";
import type { LocalPlacementDriver } from "@sampan/kv/pd";
import type { KvIdentity } from "./identity.ts";

export interface PdHealthDeps {
  /** Returns null unless this process is the leader. */
  readonly leader: () => Promise<Pick<LocalPlacementDriver, "page"> | null>;
  readonly identity: KvIdentity | null;
  /** Receives the findings of each round that are not muted, or null unless this process is the leader. */
  readonly record?: (findings: readonly Finding[] | null) => void;
}

export function runPdHealth(
  env: Env,
  { identity, leader, record }: PdHealthDeps,
  signal: AbortSignal,
): Promise<void> {
  const { clock, log } = env;
  const publish = createHealthReporter(env);
  const backupLag = env.metrics.gauge("sampan_kv_log_backup_lag_seconds", {
    help: "Age of each log backup's checkpoint, on PD's leader.",
    labels: ["kind", "name"],
  });
  let latest: ClusterState;
  let monitor: HealthMonitor | null = null;
  const deps: ClusterCheckDeps = {
    clock,
    state: async () => latest,
    certificateOf: (address) => readPeerCertificate(clock, address, identity?.asClient() ?? null),
  };
  // Each round reads the state anyway, so the checks that need nothing else run in every round.
  const checks = bindChecks(deps, clusterChecks).map((check) => ({ intervalMs: 0, ...check }));
  const local = createHealthMonitor(clock, bindChecks({ clock }, [clockLeap]));

  async function runRound(): Promise<void> {
    await local.refresh("all");
    const response = await leader()
      .then((pd) => pd?.page(stateRequest))
      .catch((error: unknown) => {
        log.debug("cannot read the cluster's state", { error: errorMessage(error) });
        return undefined;
      });
    backupLag.reset();
    if (response?.status !== 200) {
      // The next leader reports the findings. They would be outdated if this member led again.
      monitor = null;
      record?.(null);
      return publish(local.findings());
    }
    latest = JSON.parse(response.body) as ClusterState;
    for (const { kind, lagMs, name } of latest.logBackups ?? []) {
      backupLag.set(lagMs / 1_000, { kind, name });
    }
    monitor ??= createHealthMonitor(clock, checks);
    await monitor.refresh("due");
    const { mutes, nowMs } = latest;
    const findings = [...local.findings(), ...monitor.findings()];
    const unmuted = findings.filter((finding) => findMute(finding, mutes, nowMs) === null);
    publish(unmuted);
    record?.(unmuted);
  }

  return runHealthRounds(env, runRound, signal);
}
