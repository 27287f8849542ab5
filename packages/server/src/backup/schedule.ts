// Runs backups on a schedule. The registries of one store compete for a lease, so that one of them
// runs each backup. A backup stays due until one succeeds, which covers restarts and failures.

import { type Env, errorCode, errorMessage, IoError, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import type { CronExpression } from "@sampan/registry/jobs";
import {
  changeBackupSchedule,
  type BackupScheduleState as State,
  whyBackupsWait,
} from "@sampan/registry/meta";
import { type ApiBackupSchedule, backupTextCharsMax } from "@sampan/registry/schema";
import { BackupTiming, leaseMs, pollMs } from "./timing.ts";

/** A holder that cannot renew stops this long before its lease ends, in case clocks differ. */
const leaseMarginMs = 60_000;

export interface ScheduleDeps {
  readonly store: Store;
}

/** Makes one backup and returns fields for the log. Throws if it fails or is aborted. */
export type BackUp = (
  signal: AbortSignal,
) => Promise<
  Readonly<{ warning?: string; masterKey?: string | undefined; [field: string]: unknown }>
>;

export interface ScheduleOptions {
  readonly destination: string;
  readonly cron: CronExpression;
  /** The settings that `status` repeats. */
  readonly shown: Pick<ApiBackupSchedule, "cron" | "encrypted" | "keep">;
}

export interface BackupSchedule {
  run(backUp: BackUp, signal: AbortSignal): Promise<void>;
  status(): Promise<ApiBackupSchedule>;
  /** Reads the shared state now instead of at the next poll. */
  wake(): void;
}

export function createBackupSchedule(
  env: Env,
  deps: ScheduleDeps,
  { destination, cron, shown }: ScheduleOptions,
): BackupSchedule {
  const { clock } = env;
  const log = env.log.with({ destination });
  const metrics = createMetrics(env);
  const timing = new BackupTiming(clock, cron);

  let isWaiting = false;
  let woken = new AbortController();

  /** An idle schedule does not call this, so it costs no request. */
  async function mustWait(): Promise<boolean> {
    const reason = await whyBackupsWait(deps.store);
    if (reason !== null && !isWaiting) log.warn(`the scheduled backup is ${reason}`);
    isWaiting = reason !== null;
    return isWaiting;
  }

  async function update(change: (state: State, nowMs: number) => State): Promise<State> {
    const changed = await changeBackupSchedule(deps.store, destination, (state) => {
      const nowMs = clock.now();
      const first = { createdMs: nowMs, succeededMs: null, failures: 0, failedMs: null };
      return change(state ?? { ...first, lease: null }, nowMs);
    });
    if (!changed.ok) throw new IoError(changed.error.code, "the metadata store is overloaded");
    const state = changed.value;
    metrics.lastSuccess.set((state.succeededMs ?? 0) / 1000);
    metrics.failing.set(state.failures);
    metrics.overdue.set(Math.max(0, clock.now() - timing.dueMs(state)) / 1000);
    return state;
  }

  function claim(holder: string): Promise<State> {
    return update((state, nowMs) => {
      const lease = { holder, untilMs: nowMs + leaseMs };
      if (state.lease === null)
        return nowMs < timing.nextAttemptMs(state) ? state : { ...state, lease };
      // An expired lease means that its holder crashed or lost the store, which is a failure too.
      if (timing.isHeld(state)) return state;
      return {
        ...withFailure(state, nowMs, "the registry stopped or lost its store during the backup"),
        lease,
      };
    });
  }

  /** Applies `change` unless another attempt has taken over. */
  function updateOwn(holder: string, change: (state: State, nowMs: number) => State) {
    return update((state, nowMs) =>
      state.lease?.holder === holder ? change(state, nowMs) : state,
    );
  }

  /** Renews the lease until `ended` is aborted. Aborts it if the lease may be lost, or a hold begins. */
  async function keepLease(holder: string, ended: AbortController): Promise<void> {
    const lose = () => ended.abort(new IoError("lease-lost", "cannot renew the backup's lease"));
    let expiry = clock.timer(leaseMs - leaseMarginMs, lose);
    while (await sleepUnlessAborted(clock, pollMs, ended.signal)) {
      try {
        const stopMs = clock.monotonic() + leaseMs - leaseMarginMs;
        const { lease } = await updateOwn(holder, (state, nowMs) => ({
          ...state,
          lease: { holder, untilMs: nowMs + leaseMs },
        }));
        expiry.cancel();
        if (lease?.holder !== holder) lose();
        else expiry = clock.timer(Math.max(0, stopMs - clock.monotonic()), lose);
        if (await mustWait()) ended.abort();
      } catch (error) {
        log.warn("cannot renew the lease of the scheduled backup", { error: errorMessage(error) });
      }
    }
    expiry.cancel();
  }

  /** Runs one backup under the lease, and returns the change that records its result. */
  async function attempt(
    backUp: BackUp,
    holder: string,
    { request }: State,
    stopping: AbortSignal,
  ) {
    // A request that arrives during this backup needs another, because this one lacks the latest changes.
    const answered = (state: State): State =>
      state.request && state.request === request ? { ...state, request: null } : state;
    const beganMs = clock.now();
    const sinceMs = clock.monotonic();
    const ended = new AbortController();
    const renewing = keepLease(holder, ended);
    try {
      if (await mustWait()) return (state: State) => state;
      log.info("scheduled backup started");
      const fields = await withAnySignal([stopping, ended.signal], backUp);
      const durationMs = Math.round(clock.monotonic() - sinceMs);
      log.info("scheduled backup finished", { ...fields, durationMs });
      timing.noteSuccess(sinceMs);
      const times = { succeededMs: beganMs, nextMs: cron.next(beganMs) };
      const warning = fields.warning?.slice(0, backupTextCharsMax);
      const lack = warning === undefined ? null : { startedMs: beganMs, warning };
      const masterKey =
        fields.masterKey === undefined ? null : { startedMs: beganMs, id: fields.masterKey };
      return (state: State) => ({
        ...answered(state),
        ...times,
        lack,
        masterKey,
        failures: 0,
        failedMs: null,
      });
    } catch (error) {
      if (stopping.aborted || isWaiting) return (state: State) => state;
      metrics.failures.add();
      const cause: unknown = ended.signal.aborted ? ended.signal.reason : error;
      log.error("scheduled backup failed; it will be retried", {
        error: errorCode(cause) === null ? cause : errorMessage(cause),
      });
      return (state: State) => withFailure(answered(state), clock.now(), errorMessage(cause));
    } finally {
      ended.abort();
      await renewing;
    }
  }

  return {
    async status() {
      const state = await update((same) => same);
      const running = timing.isHeld(state);
      const nextMs = Math.max(timing.nextAttemptMs(state), clock.now());
      return { ...shown, ...describeState(state, { destination, running, nextMs }) };
    },
    wake: () => woken.abort(),
    async run(backUp, signal) {
      const pause = async (ms: number): Promise<boolean> => {
        const sleep = (until: AbortSignal) => sleepUnlessAborted(clock, Math.max(0, ms), until);
        await withAnySignal([signal, woken.signal], sleep);
        woken = new AbortController();
        return !signal.aborted;
      };
      // This outlives a failure of the store, so that a finished backup is not made again.
      let record: (() => Promise<State>) | null = null;
      for (let waitMs = 0; await pause(waitMs);) {
        waitMs = pollMs;
        try {
          await record?.();
          record = null;
          if (isWaiting && (await mustWait())) continue;
          const holder = env.random.uuid();
          const state = await claim(holder);
          if (state.lease === null)
            waitMs = Math.min(pollMs, timing.nextAttemptMs(state) - clock.now());
          if (state.lease?.holder !== holder) continue;
          const result = await attempt(backUp, holder, state, signal);
          record = () => updateOwn(holder, (held) => ({ ...result(held), lease: null }));
          await record();
          record = null;
        } catch (error) {
          if (errorCode(error) === null) throw error;
          log.warn("cannot update the backup schedule; retrying", { error: errorMessage(error) });
        }
      }
    },
  };
}

function describeState(
  { failures, succeededMs, errorMs, error, lack, request }: State,
  { destination, running, nextMs }: { destination: string; running: boolean; nextMs: number },
): Omit<ApiBackupSchedule, keyof ScheduleOptions["shown"]> {
  const warned = lack?.startedMs === succeededMs && { warning: lack.warning };
  const timeOf = (ms: number) => new Date(ms).toISOString();
  return {
    destination,
    running,
    failures,
    ...(request && { requested: true }),
    ...(!running && Number.isFinite(nextMs) && { next_time: timeOf(nextMs) }),
    ...(succeededMs !== null && {
      last_success: { time: timeOf(succeededMs), destination, ...warned },
    }),
    ...(errorMs !== undefined && {
      last_failure: { time: timeOf(errorMs), destination, error: error ?? "" },
    }),
  };
}

function withFailure(state: State, nowMs: number, cause: string): State {
  const error = cause.slice(0, backupTextCharsMax);
  return { ...state, failures: state.failures + 1, failedMs: nowMs, error, errorMs: nowMs };
}

function createMetrics({ metrics }: Env) {
  return {
    failures: metrics.counter("sampan_backup_failures_total", {
      help: "Scheduled backups that failed in this process.",
    }),
    lastSuccess: metrics.gauge("sampan_backup_last_success_timestamp_seconds", {
      help: "Start time of the last successful scheduled backup, or 0 if there is none.",
    }),
    failing: metrics.gauge("sampan_backup_consecutive_failures", {
      help: "Scheduled backups that failed on any registry since the last success.",
    }),
    overdue: metrics.gauge("sampan_backup_overdue_seconds", {
      help: "Time since an unfinished scheduled backup became due, or 0.",
    }),
  };
}
