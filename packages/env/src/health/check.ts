// The types of health checks, which all roles share. A feature or role exports its checks from a file
// named `*.health.ts`, and docs/reference/health.md is generated from those files.

/** An error stops a service or puts data at risk now. A warning needs attention before it does. */
export type Severity = "warning" | "error";

/** One thing that a check found. No field may contain a secret. */
export interface Problem {
  /** The name of the affected object. It identifies the finding, so it must be the same in each run. */
  readonly object: string;
  /** What is wrong, as a sentence. */
  readonly message: string;
  /** What to do, as a sentence, with any command in backticks. */
  readonly remedy: string;
  /** The path of the portal's page that helps. The default is that of the check. */
  readonly page?: string | undefined;
  /** The default is that of the check. */
  readonly severity?: Severity | undefined;
  /** When it began, on the wall clock. The default is when the check first found it. */
  readonly sinceMs?: number | undefined;
}

export interface Finding extends Problem {
  /** The name of the check. */
  readonly check: string;
  readonly severity: Severity;
  readonly sinceMs: number;
}

/** A row of the reference page. */
export interface CheckInfo {
  /** Mutes, alerts and scripts use it, so it must not change between releases. */
  readonly name: string;
  /** A headline for its findings, in English. Every check of a server has one. */
  readonly title?: string;
  /** The highest severity of its findings. */
  readonly severity: Severity;
  /** When it has a finding, with the thresholds. */
  readonly description: string;
  /** The usual remedy, in a few words. */
  readonly remedy: string;
  /** The path of the portal's page that helps with its findings. */
  readonly page?: string;
}

export interface HealthCheck<Deps = void> extends CheckInfo {
  /** The time between runs, unless an administrator asks. The default is one minute. */
  readonly intervalMs?: number;
  /** Replaces `checkTimeoutMs`. Only for the checks of a command, since a report waits for all. */
  readonly timeoutMs?: number;
  /** A problem becomes a finding only after it has lasted this long. */
  readonly forMs?: number;
  /** The result depends on this process: on its memory, settings, disk or network. */
  readonly isLocal?: boolean;
  /** The other checks need what this one tests, so its finding replaces their failures. */
  readonly explainsFailures?: boolean;
  /** Returns what is wrong now. The signal is aborted at the timeout. */
  run(deps: Deps, signal: AbortSignal): Promise<readonly Problem[]> | readonly Problem[];
}

/** Passes a feature's own dependencies to its checks. */
export function bindChecks<Deps>(deps: Deps, checks: readonly HealthCheck<Deps>[]): HealthCheck[] {
  return checks.map((check) => ({ ...check, run: (_, signal) => check.run(deps, signal) }));
}
