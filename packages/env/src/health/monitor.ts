// Runs health checks and holds their latest results. Checks run side by side, each with a deadline, so
// one that hangs or throws becomes a finding and delays no other.

import type { Clock } from "../env.ts";
import { errorMessage } from "../errors.ts";
import { earliestTimeMs, timesAgree } from "../time/history.core.ts";
import type { Finding, HealthCheck, Problem } from "./check.ts";
import { compareFindings, limitFindings } from "./findings.ts";
import { checkFailed } from "./monitor.health.ts";

export const checkTimeoutMs = 5_000;
const defaultIntervalMs = 60_000;
/** A check that hangs is not started again before this, so that its runs do not pile up. */
const abandonMs = 300_000;
/** `expire` spares a result for this long, or for `freshTimes` the time that its run took. */
const freshMsMin = 5_000;
const freshTimes = 50;

/** The findings of one successful run. Each run gives a new object. */
export interface CheckResult {
  readonly check: string;
  readonly isLocal: boolean;
  readonly findings: readonly Finding[];
}

export interface HealthMonitor {
  /** Runs all checks, or those that are due. Resolves within their timeout, and never rejects. */
  refresh(which: "all" | "due"): Promise<void>;
  /** Makes a check due ahead of its interval, unless that would cost much or it has just run. */
  expire(check: string): void;
  /** Returns how long ago the check's latest run began, or undefined if none has ended. */
  ageMsOf(check: string): number | undefined;
  /** The latest result of each check that has one, and that of `check-failed`. */
  results(): CheckResult[];
  findings(): Finding[];
}

export function createHealthMonitor(clock: Clock, checks: readonly HealthCheck[]): HealthMonitor {
  const runners = checks.map((check) => new CheckRunner(clock, check));
  const runnerOf = (name: string) => runners.find(({ check }) => check.name === name);

  function results(): CheckResult[] {
    const isExplained = runners.some(
      ({ check, result }) => check.explainsFailures && result?.findings.length,
    );
    const failures = isExplained ? [] : runners.flatMap(({ failure }) => failure ?? []);
    return [
      ...runners.flatMap(({ result }) => result ?? []),
      { check: checkFailed.name, isLocal: true, findings: limitFindings(failures) },
    ];
  }

  return {
    async refresh(which) {
      await Promise.all(runners.map((runner) => runner.refresh(which)));
    },
    expire: (check) => runnerOf(check)?.expire(),
    ageMsOf: (check) => runnerOf(check)?.ageMs(),
    results,
    findings: () =>
      results()
        .flatMap(({ findings }) => findings)
        .sort(compareFindings),
  };
}

/** Runs the checks once, for a command. It cannot wait to see whether a problem lasts. */
export async function runChecks(clock: Clock, checks: readonly HealthCheck[]): Promise<Finding[]> {
  const immediate = checks.map((check) => ({ ...check, forMs: 0 }));
  const monitor = createHealthMonitor(clock, immediate);
  await monitor.refresh("all");
  return monitor.findings();
}

interface Run {
  readonly startedMs: number;
  /** Resolves when the check has ended or timed out. */
  readonly done: Promise<void>;
}

interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

class CheckRunner {
  readonly check: HealthCheck;
  result: CheckResult | null = null;
  /** Set if the latest run gave no result. */
  failure: Finding | null = null;
  readonly #clock: Clock;
  #inFlight: Run | null = null;
  #dueMs = Number.NEGATIVE_INFINITY;
  #latest: { readonly startedMs: number; readonly tookMs: number } | null = null;
  #firstFailed: Moment | null = null;
  #firstSeen = new Map<string, Moment>();

  constructor(clock: Clock, check: HealthCheck) {
    this.#clock = clock;
    this.check = check;
  }

  async refresh(which: "all" | "due"): Promise<void> {
    const nowMs = this.#clock.monotonic();
    const isRunning = this.#inFlight !== null && nowMs - this.#inFlight.startedMs < abandonMs;
    if (!isRunning && (which === "all" || nowMs >= this.#dueMs)) {
      this.#inFlight = { startedMs: nowMs, done: new Promise((end) => void this.#run(nowMs, end)) };
    }
    await this.#inFlight?.done;
  }

  expire(): void {
    if (this.#latest === null) return;
    const { startedMs, tookMs } = this.#latest;
    if (this.#clock.monotonic() - startedMs >= Math.max(freshMsMin, tookMs * freshTimes))
      this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  ageMs(): number | undefined {
    return this.#latest === null ? undefined : this.#clock.monotonic() - this.#latest.startedMs;
  }

  async #run(startedMs: number, end: () => void): Promise<void> {
    const timeout = new AbortController();
    const { timeoutMs = checkTimeoutMs } = this.check;
    const timer = this.#clock.timer(timeoutMs, () => {
      timeout.abort(new Error(`no result within ${timeoutMs / 1_000} s`));
      this.#fail(timeout.signal.reason);
      end();
    });
    const [outcome] = await Promise.allSettled([
      Promise.resolve().then(() => this.check.run(undefined, timeout.signal)),
    ]);
    timer.cancel();
    end();
    if (this.#inFlight?.startedMs !== startedMs) return;
    this.#inFlight = null;
    this.#latest = { startedMs, tookMs: this.#clock.monotonic() - startedMs };
    // A check that stopped at the signal may have missed problems, so a late result does not count.
    if (!timeout.signal.aborted) {
      if (outcome.status === "fulfilled") this.#accept(outcome.value);
      else this.#fail(outcome.reason);
    }
    const { intervalMs = defaultIntervalMs } = this.check;
    const isFailing = this.failure !== null || this.#firstSeen.size > 0;
    // A finding should clear soon after its cause is fixed, even if the check is a rare one.
    const waitMs = isFailing ? Math.min(intervalMs, 5 * defaultIntervalMs) : intervalMs;
    this.#dueMs = startedMs + waitMs;
  }

  #accept(problems: readonly Problem[]): void {
    const { name: check, severity, forMs = 0, isLocal = false } = this.check;
    const now = this.#now();
    const firstSeen = new Map<string, Moment>();
    const findings: Finding[] = [];
    for (const problem of problems) {
      if (firstSeen.has(problem.object)) continue;
      const first = this.#firstSeen.get(problem.object) ?? now;
      firstSeen.set(problem.object, first);
      if (now.monotonicMs - first.monotonicMs < forMs) continue;
      const givenMs = problem.sinceMs ?? 0;
      const sinceMs = Math.min(
        givenMs < earliestTimeMs ? wallMsOf(first, now) : givenMs,
        now.wallMs,
      );
      const page = problem.page ?? this.check.page;
      const defaults = {
        severity: problem.severity ?? severity,
        ...(page !== undefined && { page }),
      };
      findings.push({ ...problem, ...defaults, check, sinceMs });
    }
    this.#firstSeen = firstSeen;
    this.result = { check, isLocal, findings: limitFindings(findings) };
    this.failure = null;
    this.#firstFailed = null;
  }

  #now(): Moment {
    return { wallMs: this.#clock.now(), monotonicMs: this.#clock.monotonic() };
  }

  #fail(error: unknown): void {
    const now = this.#now();
    this.#firstFailed ??= now;
    this.failure = {
      check: checkFailed.name,
      severity: checkFailed.severity,
      object: this.check.name,
      message: `The check ${this.check.name} failed: ${errorMessage(error)}.`,
      remedy: checkFailed.remedy,
      sinceMs: wallMsOf(this.#firstFailed, now),
    };
  }
}

/** Dates a past moment by the present clock, which may have been corrected since. */
function wallMsOf(past: Moment, now: Moment): number {
  const wallMs = Math.round(now.wallMs - (now.monotonicMs - past.monotonicMs));
  return timesAgree(wallMs, past.wallMs) ? past.wallMs : wallMs;
}
