// Reports the pulls that a cache has served to their registry, whose retention rules would
// otherwise delete the images that are used most.
//
// The first pull of a manifest is reported after a second. While it stays in use, the interval doubles
// up to five minutes, and the last pull is always reported. Harbor records the time of the report, so
// the reports of one repository are sent together, in the order of the pulls.
//
// Unsent reports are saved in the background, without credentials, for the next process to send. One
// that the registry refuses waits for the next client of its repository, and uses that credential.

import { setMaxListeners } from "node:events";
import { type Env, errorMessage, type Timer, trustedTime } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { BoundedCache } from "@sampan/env/cache";
import { pulledAgoHeader, summarizeSilences } from "../model/index.ts";
import type { HttpResponse } from "./http-client.ts";

/** A runtime's GET follows its HEAD within this time, and may make the report unnecessary. */
const firstDelayMs = 1_000;
export const intervalMsMax = 5 * 60_000;
const intervalBackoff = { firstMs: 5_000, maxMs: intervalMsMax };
export const retryMs = 10_000;
/** A report that has failed for this long is dropped, and with it the client's credential. */
const ageMsMax = 90 * 24 * 3_600_000;
/** Only a registry that is down or too slow lets this many wait. Further pulls are dropped with a warning. */
const pendingMax = 50_000;
/** From this many reports on, they are sent without waiting for their interval. */
const flushAt = pendingMax / 2;
/** If an interval is evicted, the next pull of its manifest is reported early. */
const intervalsMax = 50_000;
const concurrentMax = 8;
/** A report that is unsent after this time has failed or been refused. */
const overdueAfterMs = 2 * intervalMsMax;
/** A pull is saved after this delay, which grows with the number of reports to write. */
const saveSoonMs = 200;
const savesPerMs = 10;
/** The delay for a sent report, and for a pull that closely follows one of the same manifest. */
const saveLaterMs = 10_000;

export interface UnsentPull {
  readonly repository: string;
  readonly digest: string;
  /** On the wall clock. */
  readonly pulledMs: number;
}

export interface PullReportStore {
  /** Replaces what this process has loaded or saved. Calls take effect in order. */
  save(pulls: readonly UnsentPull[]): Promise<void>;
}

export interface ServedPull {
  /** Identifies the repository and its registry. */
  readonly repository: string;
  readonly digest: string;
  /** True if the registry counted this very pull. */
  readonly isCounted: boolean;
  /** The age of a pull that another cache has served. */
  readonly agoMs?: number;
  /**
   * Reports a manifest of the repository by digest, because the tag may have moved. Resolves with null
   * unless that fails.
   */
  report(pulledAgoMs: number, digest: string): Promise<ReportFailure | null>;
}

export interface ReportFailure {
  /** An HTTP status. A transient one is retried. */
  readonly status: number;
  readonly message: string;
}

type Report = ServedPull["report"];

interface Pull {
  /** Null while it waits for another client's credential. */
  report: Report | null;
  /** On the monotonic clock, like the times of queues and intervals. */
  readonly pulledMs: number;
}

interface Queue {
  readonly name: string;
  /** By digest, least recently pulled first. */
  readonly pulls: Map<string, Pull>;
  /** The last client's way to report. Null after a refusal of it; only then can pulls be waiting. */
  latest: Report | null;
  timer: Timer | null;
  /** Infinity if no timer is set, and -Infinity while the reports are being sent or retried. */
  dueMs: number;
}

export class PullReports {
  readonly #env: Env;
  readonly #signal: AbortSignal;
  readonly #queues = new Map<string, Queue>();
  /** When each manifest was last reported, and how often its interval has doubled. */
  readonly #intervals = new BoundedCache<string, { sentMs: number; doublings: number }>({
    max: intervalsMax,
  });
  readonly #slots = new Semaphore(concurrentMax);
  readonly #store: PullReportStore | undefined;
  #nextSave: { readonly dueMs: number; readonly timer: Timer } | null = null;
  #isSaving = false;
  #pending = 0;
  #dropped = 0;
  #flushedMs = Number.NEGATIVE_INFINITY;
  #overdue = { timesMs: [] as number[], untilMs: Number.NEGATIVE_INFINITY };

  /** `signal` aborts when the process stops. */
  constructor(env: Env, signal: AbortSignal, store?: PullReportStore) {
    this.#env = env;
    this.#store = store;
    this.#signal = signal;
    setMaxListeners(0, signal);
    signal.addEventListener("abort", () => {
      for (const queue of this.#queues.values()) queue.timer?.cancel();
      if (this.#nextSave !== null) void this.#save();
    });
  }

  /** Sends what an earlier process has left. `reportOf` returns a repository's way to report. */
  restore(pulls: readonly UnsentPull[], reportOf: (repository: string) => Report): void {
    for (const { repository, digest, pulledMs } of pulls.toSorted(
      (a, b) => a.pulledMs - b.pulledMs,
    )) {
      // A pull that seems older than it is would be dropped, or let retention delete its image.
      const agoMs = trustedTime(this.#env.clock).ageOf(pulledMs);
      this.note({ repository, digest, agoMs, isCounted: false, report: reportOf(repository) });
    }
  }

  /** Notes that a client was served. */
  note({ repository: name, digest, isCounted, agoMs = 0, report }: ServedPull): void {
    if (this.#signal.aborted) return;
    const queue = this.#queues.get(name) ?? newQueue(name);
    const pulledMs = this.#env.clock.monotonic() - agoMs;
    this.#useClient(queue, report);
    const sinceLastMs = pulledMs - (queue.pulls.get(digest)?.pulledMs ?? Number.NEGATIVE_INFINITY);
    if (sinceLastMs < 0) return;
    if (queue.pulls.delete(digest)) this.#pending -= 1;
    // Otherwise the reports that are still to be sent would make this pull look older than theirs.
    if (isCounted && queue.pulls.size === 0) {
      if (Number.isFinite(sinceLastMs)) this.#saveAfter(saveLaterMs);
      return;
    }
    if (this.#pending >= flushAt) this.#flush();
    if (this.#pending >= pendingMax) {
      if (this.#dropped++ % pendingMax === 0) this.#warn(name, `${pendingMax} reports are waiting`);
      return;
    }
    queue.pulls.set(digest, { report, pulledMs });
    this.#pending += 1;
    this.#queues.set(name, queue);
    this.#schedule(queue, digest);
    this.#saveAfter(
      sinceLastMs < saveLaterMs ? saveLaterMs : saveSoonMs + this.#pending / savesPerMs,
    );
  }

  /**
   * Summarizes the wall-clock times of the pulls that could not be reported. A node lists them among its
   * lost caches, so that retention keeps what was in use then. It visits every pull at most once a second.
   */
  overdueMs(): readonly number[] {
    const nowMs = this.#env.clock.monotonic();
    if (nowMs < this.#overdue.untilMs) return this.#overdue.timesMs;
    const toWallMs = this.#env.clock.now() - nowMs;
    const timesMs = [...this.#queues.values()]
      .flatMap(({ pulls }) => [...pulls.values()])
      .filter(({ pulledMs }) => nowMs - pulledMs > overdueAfterMs)
      .map(({ pulledMs }) => Math.round(pulledMs + toWallMs));
    this.#overdue = { timesMs: summarizeSilences(timesMs), untilMs: nowMs + firstDelayMs };
    return this.#overdue.timesMs;
  }

  /** Sends the scheduled reports now. It visits every queue, so it runs at most once a second. */
  #flush(): void {
    const nowMs = this.#env.clock.monotonic();
    if (nowMs - this.#flushedMs < firstDelayMs) return;
    this.#flushedMs = nowMs;
    for (const queue of this.#queues.values()) {
      if (!Number.isFinite(queue.dueMs)) continue;
      queue.dueMs = nowMs;
      this.#sendAfter(queue, 0);
    }
  }

  #useClient(queue: Queue, report: Report): void {
    const wasRefused = queue.latest === null;
    queue.latest = report;
    if (!wasRefused) return;
    for (const [digest, pull] of queue.pulls) {
      pull.report ??= report;
      this.#schedule(queue, digest);
    }
  }

  #schedule(queue: Queue, digest: string): void {
    const nowMs = this.#env.clock.monotonic();
    const last = this.#intervals.get(`${queue.name}@${digest}`);
    const nextMs = last ? last.sentMs + backoffMs(intervalBackoff, last.doublings) : 0;
    const dueMs = Math.max(nowMs + firstDelayMs, nextMs);
    if (dueMs >= queue.dueMs) return;
    queue.dueMs = dueMs;
    this.#sendAfter(queue, dueMs - nowMs);
  }

  #sendAfter(queue: Queue, delayMs: number): void {
    queue.timer?.cancel();
    queue.timer = this.#env.clock.timer(delayMs, () => {
      queue.dueMs = Number.NEGATIVE_INFINITY;
      void this.#slots
        .run(1, () => this.#send(queue))
        .then((isSent) => {
          if (this.#signal.aborted) return;
          if (!isSent) return this.#sendAfter(queue, retryMs);
          queue.dueMs = Number.POSITIVE_INFINITY;
          if (queue.pulls.size === 0) this.#queues.delete(queue.name);
          for (const [digest, { report }] of queue.pulls)
            if (report !== null) this.#schedule(queue, digest);
        });
    });
  }

  /** Returns false if the registry is unavailable. */
  async #send(queue: Queue): Promise<boolean> {
    const { name, pulls } = queue;
    for (const [digest, pull] of [...pulls]) {
      const { report } = pull;
      if (report === null) continue;
      const agoMs = Math.max(1, Math.round(this.#env.clock.monotonic() - pull.pulledMs));
      const failure = await report(agoMs, digest);
      const isExpired = this.#env.clock.monotonic() - pull.pulledMs > ageMsMax;
      if (failure !== null && isTransient(failure) && !isExpired) return false;
      if (failure !== null && isRefusal(failure) && !isExpired) {
        if (queue.latest === report) queue.latest = null;
        pull.report = queue.latest;
        if (pull.report !== null) continue;
        this.#lengthenInterval(`${name}@${digest}`);
        this.#warn(name, `${failure.message}; the next pull from this repository retries it`);
        continue;
      }
      if (failure === null) this.#lengthenInterval(`${name}@${digest}`);
      else if (failure.status !== 404) this.#warn(name, failure.message);
      if (pulls.get(digest) === pull && pulls.delete(digest)) this.#pending -= 1;
      this.#saveAfter(saveLaterMs);
    }
    return true;
  }

  #saveAfter(delayMs: number): void {
    if (this.#store === undefined || this.#signal.aborted) return;
    const { clock } = this.#env;
    const dueMs = clock.monotonic() + delayMs;
    if (this.#nextSave !== null && this.#nextSave.dueMs <= dueMs) return;
    this.#nextSave?.timer.cancel();
    const timer = clock.timer(delayMs, () => {
      this.#nextSave = null;
      if (this.#isSaving) this.#saveAfter(saveSoonMs);
      else void this.#save();
    });
    this.#nextSave = { dueMs, timer };
  }

  /** Also drops the refused reports that have waited too long. */
  async #save(): Promise<void> {
    this.#nextSave?.timer.cancel();
    this.#nextSave = null;
    const oldestMs = this.#env.clock.monotonic() - ageMsMax;
    const toWallMs = this.#env.clock.now() - this.#env.clock.monotonic();
    const unsent: UnsentPull[] = [];
    for (const { name, pulls, dueMs } of this.#queues.values()) {
      for (const [digest, { report, pulledMs }] of pulls) {
        if (report === null && pulledMs < oldestMs) pulls.delete(digest);
        else unsent.push({ repository: name, digest, pulledMs: Math.round(pulledMs + toWallMs) });
      }
      if (pulls.size === 0 && dueMs === Number.POSITIVE_INFINITY) this.#queues.delete(name);
    }
    this.#pending = unsent.length;
    this.#isSaving = true;
    try {
      await this.#store?.save(unsent);
    } catch (error) {
      this.#env.log.warn("cannot save the unsent reports of pulls", {
        reason: errorMessage(error),
      });
      this.#saveAfter(saveLaterMs);
    } finally {
      this.#isSaving = false;
    }
  }

  #lengthenInterval(key: string): void {
    const sentMs = this.#env.clock.monotonic();
    const last = this.#intervals.get(key);
    const isBusy = last !== undefined && sentMs - last.sentMs < 2 * intervalMsMax;
    this.#intervals.set(key, { sentMs, doublings: isBusy ? last.doublings + 1 : 0 });
  }

  #warn(repository: string, reason: string): void {
    this.#env.log.warn("cannot report a pull to the registry; its pull time stays unchanged", {
      repository,
      reason,
    });
  }
}

/**
 * Reads from a manifest response whether a GET is needed to report a pull. It is not if the registry
 * has `counted` the request, and must not be sent if pulls are `limited`.
 */
export function pullOf(
  response: HttpResponse,
  digest: string | null,
): { readonly pull?: "counted" | "limited" } {
  if (response.header(pulledAgoHeader) !== null) return { pull: "counted" };
  const hasLimit = ["ratelimit-limit", "ratelimit-remaining", "docker-ratelimit-source"].some(
    (name) => response.header(name) !== null,
  );
  // Harbor omits the quotes only if a proxy cache project has not stored the manifest.
  const isPassedOn = digest !== null && response.header("etag") === digest;
  return hasLimit || isPassedOn ? { pull: "limited" } : {};
}

function newQueue(name: string): Queue {
  return { name, pulls: new Map(), latest: null, timer: null, dueMs: Number.POSITIVE_INFINITY };
}

function isRefusal({ status }: ReportFailure): boolean {
  return status === 401 || status === 403;
}

function isTransient({ status }: ReportFailure): boolean {
  return status >= 500 || status === 408 || status === 429;
}
