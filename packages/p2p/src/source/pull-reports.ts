// Reports the pulls that a node serves from its caches to their registry, whose retention rules would
// otherwise delete the images that are used most.
//
// The first pull of a manifest is reported after a second. While it stays in use, the interval doubles
// up to five minutes, and the last pull is always reported. Harbor records the time of the report, so
// the reports of one repository are sent together, in the order of the pulls.

import { setMaxListeners } from "node:events";
import { type Env, errorMessage, type Result, type Timer } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { canonicalName } from "./registry-location.ts";
import type { FoundManifest, ManifestRequest, Refusal, Source } from "./source.ts";

/** A runtime's GET follows its HEAD within this time, and may make the report unnecessary. */
const firstDelayMs = 1_000;
const intervalMsMin = 5_000;
export const intervalMsMax = 5 * 60_000;
export const retryMs = 10_000;
/** A report that has failed for this long is dropped, and with it the client's credential. */
const ageMsMax = 7 * 24 * 3_600_000;
/** Pulls of further manifests are dropped with a warning. */
const pendingMax = 50_000;
/** The oldest interval is evicted first, and the next pull of its manifest is reported early. */
const intervalsMax = 50_000;
const concurrentMax = 8;

interface Pull {
  /** Names the manifest by digest, because the tag may have moved. */
  readonly wanted: ManifestRequest;
  /** On the monotonic clock, like all times in this file. */
  readonly pulledMs: number;
}

interface Queue {
  readonly name: string;
  /** By digest, least recently pulled first. */
  readonly pulls: Map<string, Pull>;
  timer: Timer | null;
  /** Infinity if no timer is set, and -Infinity while the reports are being sent or retried. */
  dueMs: number;
}

export class PullReports {
  readonly #env: Env;
  readonly #source: Pick<Source, "manifest">;
  readonly #signal: AbortSignal;
  readonly #queues = new Map<string, Queue>();
  /** When each manifest was last reported, and how long its next report waits. */
  readonly #intervals = new Map<string, { readonly sentMs: number; readonly waitMs: number }>();
  readonly #slots = new Semaphore(concurrentMax);
  #pending = 0;
  #dropped = 0;

  /** `signal` aborts when the node stops. */
  constructor(env: Env, source: Pick<Source, "manifest">, signal: AbortSignal) {
    this.#env = env;
    this.#source = source;
    this.#signal = signal;
    setMaxListeners(0, signal);
    signal.addEventListener("abort", () => {
      for (const queue of this.#queues.values()) queue.timer?.cancel();
    });
  }

  /** Notes that a client was served. `isCounted` is true if the registry counted this very pull. */
  note(wanted: ManifestRequest, found: FoundManifest, isCounted: boolean): void {
    if (found.pull === "limited" || this.#signal.aborted) return;
    const name = canonicalName(wanted);
    const queue = this.#queues.get(name) ?? newQueue(name);
    if (queue.pulls.delete(found.digest)) this.#pending -= 1;
    // Otherwise the reports that are still to be sent would make this pull look older than theirs.
    if (isCounted && queue.pulls.size === 0) return;
    if (this.#pending >= pendingMax) {
      if (this.#dropped++ % pendingMax === 0) this.#warn(name, `${pendingMax} reports are waiting`);
      return;
    }
    const { accept, credential, registry, repository } = wanted;
    const own = { accept, credential, registry, repository, reference: found.digest, head: true };
    queue.pulls.set(found.digest, { wanted: own, pulledMs: this.#env.clock.monotonic() });
    this.#pending += 1;
    this.#queues.set(name, queue);
    this.#schedule(queue, found.digest);
  }

  #schedule(queue: Queue, digest: string): void {
    const nowMs = this.#env.clock.monotonic();
    const last = this.#intervals.get(`${queue.name}@${digest}`);
    const dueMs = Math.max(nowMs + firstDelayMs, last ? last.sentMs + last.waitMs : 0);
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
          for (const digest of queue.pulls.keys()) this.#schedule(queue, digest);
        });
    });
  }

  /** Returns false if the registry is unavailable. */
  async #send({ name, pulls }: Queue): Promise<boolean> {
    for (const [digest, pull] of [...pulls]) {
      const failure = await this.#report(pull);
      const isExpired = this.#env.clock.monotonic() - pull.pulledMs > ageMsMax;
      if (failure !== null && isTransient(failure) && !isExpired) return false;
      if (failure === null) this.#lengthenInterval(`${name}@${digest}`);
      else if (failure.status !== 404) this.#warn(name, failure.message);
      if (pulls.get(digest) === pull && pulls.delete(digest)) this.#pending -= 1;
    }
    return true;
  }

  /** Returns null if the registry has counted the pull, or must not be asked to. */
  async #report({ wanted, pulledMs }: Pull): Promise<Refusal | null> {
    const pulledAgoMs = Math.round(this.#env.clock.monotonic() - pulledMs);
    let request: ManifestRequest = { ...wanted, pulledAgoMs };
    let found = await this.#ask(request);
    // The client's token may have expired during an outage, in which only public content is served.
    if (!found.ok && found.error.status === 401 && wanted.credential !== "") {
      request = { ...request, credential: "" };
      found = await this.#ask(request);
    }
    if (found.ok && found.value.pull === undefined) {
      found = await this.#ask({ ...request, head: false });
    }
    if (!found.ok) return found.error;
    return found.value.pull === "recalled" ? unavailable("the registry is down") : null;
  }

  async #ask(request: ManifestRequest): Promise<Result<FoundManifest, Refusal>> {
    try {
      this.#signal.throwIfAborted();
      return await this.#source.manifest(request, this.#signal);
    } catch (error) {
      return { ok: false, error: unavailable(errorMessage(error)) };
    }
  }

  #lengthenInterval(key: string): void {
    const sentMs = this.#env.clock.monotonic();
    const last = this.#intervals.get(key);
    const isBusy = last !== undefined && sentMs - last.sentMs < 2 * intervalMsMax;
    const waitMs = isBusy ? Math.min(2 * last.waitMs, intervalMsMax) : intervalMsMin;
    this.#intervals.delete(key);
    this.#intervals.set(key, { sentMs, waitMs });
    if (this.#intervals.size > intervalsMax) {
      this.#intervals.delete(this.#intervals.keys().next().value ?? "");
    }
  }

  #warn(repository: string, reason: string): void {
    this.#env.log.warn("cannot report a pull to the registry; its pull time stays unchanged", {
      repository,
      reason,
    });
  }
}

/** Returns true if the registry counted the request that had this response as a pull. */
export function isCountedPull({ content, pull }: FoundManifest): boolean {
  return pull === "counted" || (content !== null && pull !== "recalled");
}

function newQueue(name: string): Queue {
  return { name, pulls: new Map(), timer: null, dueMs: Number.POSITIVE_INFINITY };
}

function isTransient({ status }: Refusal): boolean {
  return status >= 500 || status === 408 || status === 429;
}

function unavailable(message: string): Refusal {
  return { status: 502, challenge: null, message };
}
