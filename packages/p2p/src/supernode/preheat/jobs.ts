// The supernode's preheat jobs: their queue, timeouts and history.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Link } from "../../wire/link.ts";
import type { Message } from "../../wire/messages.ts";
import { PreheatJob, type PreheatJobDeps } from "./job.ts";
import type { Preheater, PreheatRejection, PreheatRequest, PreheatStatus } from "./preheat.ts";
import { checkRequest } from "./request.ts";

const runningMax = 4;
/** Maximum jobs that are queued or running. Further ones are rejected as `busy`. */
const activeMax = 256;
/** The oldest finished jobs are forgotten beyond either of these limits. */
const historyMax = 1_000;
const historyNodesMax = 100_000;
const timeoutMsDefault = 3_600_000;

export class PreheatJobs implements Preheater {
  readonly #env: Env;
  readonly #deps: PreheatJobDeps;
  readonly #signal: AbortSignal;
  /** Oldest first. The first `runningMax` are running. */
  readonly #active = new Map<number, PreheatJob>();
  /** In the order in which they ended. */
  readonly #finished = new Map<number, PreheatJob>();
  #finishedNodes = 0;
  #lastId = 0;

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: PreheatJobDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    signal.addEventListener("abort", () => {
      for (const job of this.#active.values()) job.end("failed", "the supernode is stopping");
    });
  }

  start(request: PreheatRequest): Result<number, PreheatRejection> {
    const subject = checkRequest(request);
    if (!subject.ok) return err({ type: "invalid", message: subject.error });
    if (this.#signal.aborted) return err({ type: "busy", message: "the supernode is stopping" });
    if (this.#active.size >= activeMax) {
      return err({ type: "busy", message: `${activeMax} jobs are unfinished; try again later` });
    }
    // IDs follow the clock, so that one from before a restart does not name another job.
    const id = Math.max(this.#lastId + 1, Math.floor(this.#env.clock.now()));
    this.#lastId = id;
    const job = new PreheatJob(this.#env, this.#deps, { ...request, id, subject: subject.value });
    this.#admit(id, job, request.timeoutMs ?? timeoutMsDefault);
    return ok(id);
  }

  status(id: number): PreheatStatus | null {
    return (this.#active.get(id) ?? this.#finished.get(id))?.status() ?? null;
  }

  list(): PreheatStatus[] {
    const jobs = [...this.#active.values(), ...this.#finished.values()];
    return jobs.map((job) => job.status()).sort((a, b) => b.id - a.id);
  }

  cancel(id: number): boolean {
    return this.#active.get(id)?.end("cancelled", null) ?? false;
  }

  /** Handles a message. Returns false if it is not a report about a job. */
  take(link: Link, message: Message): boolean {
    if (message.type !== "preheat-progress" && message.type !== "preheat-done") return false;
    this.#active.get(message.job)?.take(link, message);
    return true;
  }

  gone(link: Link, reason: string): void {
    for (const job of this.#active.values()) job.lose(link, `the node disconnected: ${reason}`);
  }

  #admit(id: number, job: PreheatJob, timeoutMs: number): void {
    this.#active.set(id, job);
    const timeout = this.#env.clock.timer(timeoutMs, () => {
      job.end("failed", `timed out after ${timeoutMs / 1000} s`);
    });
    job.ended.addEventListener("abort", () => {
      timeout.cancel();
      this.#archive(id, job);
      this.#startQueued();
    });
    this.#startQueued();
  }

  #startQueued(): void {
    if (this.#signal.aborted) return;
    for (const job of [...this.#active.values()].slice(0, runningMax)) void job.run();
  }

  #archive(id: number, job: PreheatJob): void {
    this.#active.delete(id);
    this.#finished.set(id, job);
    this.#finishedNodes += job.nodeCount;
    for (const [oldest, { nodeCount }] of this.#finished) {
      const fits = this.#finished.size <= historyMax && this.#finishedNodes <= historyNodesMax;
      if (fits || oldest === id) break;
      this.#finished.delete(oldest);
      this.#finishedNodes -= nodeCount;
    }
  }
}
