// Reports findings in the metrics and the log of a server.

import { runPeriodically } from "../async/periodic.ts";
import { onTicks } from "../async/ticks.ts";
import type { Env } from "../env.ts";
import type { Finding } from "./check.ts";

export const healthRoundMs = 15_000;

/** Returns a function that takes all findings that are not muted, and logs what has changed. */
export function createHealthReporter({ metrics, log }: Env): (all: readonly Finding[]) => void {
  const gauge = metrics.gauge("sampan_health_findings", {
    help: "Findings of each health check that are not muted.",
    labels: ["check", "severity"],
  });
  let previous = new Map<string, Finding>();
  return (all) => {
    gauge.reset();
    const counts = new Map<string, number>();
    for (const { check, severity } of all) {
      const count = (counts.get(`${check} ${severity}`) ?? 0) + 1;
      counts.set(`${check} ${severity}`, count);
      gauge.set(count, { check, severity });
    }
    const current = new Map(all.map((finding) => [`${finding.check} ${finding.object}`, finding]));
    for (const [key, { check, severity, object, message, remedy }] of current) {
      if (previous.get(key)?.severity === severity) continue;
      const fields = { check, object, problem: message, remedy };
      log[severity === "error" ? "warn" : "info"](`health ${severity}`, fields);
    }
    for (const [key, { check, object }] of previous) {
      if (!current.has(key)) log.info("health finding cleared or muted", { check, object });
    }
    previous = current;
  };
}

/** Calls `run` until the signal is aborted. The first call waits, so that a start costs nothing. */
export function runHealthRounds(
  { clock }: Env,
  run: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  return runPeriodically(
    onTicks(clock),
    { intervalMs: healthRoundMs, delayMs: healthRoundMs, run },
    signal,
  );
}
