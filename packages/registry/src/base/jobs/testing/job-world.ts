// Test fixture for the job queue: workers of several processes on one store in virtual time, and a
// job that records when and where it ran.

import assert from "node:assert/strict";
import type { SimulatedProcess } from "@sampan/env/simulated";
import type { Store } from "@sampan/kv/txn";
import type { StrictRates } from "@sampan/kv/txn/strict";
import type { Actor } from "../../events/actor.ts";
import { runLoops } from "../../meta/loop-runner.ts";
import { type MetaWorld, value, withMeta } from "../../meta/testing/meta-world.ts";
import { type ExecutionRequest, startExecution } from "../executions.ts";
import type { JobKind } from "../job-kind.ts";
import { type Attributes, type Execution, jobExecutions } from "../records.store.ts";
import { createJobWorker } from "../worker.ts";

/** One run of a task, in virtual milliseconds. */
export interface Span {
  readonly task: string;
  readonly worker: string;
  readonly startMs: number;
  /** Infinity while it runs. The spans of a killed process end at the kill. */
  endMs: number;
}

export interface TestWorker {
  readonly process: SimulatedProcess;
  /** Shuts down cleanly, leaving its jobs to other workers. */
  stop(): Promise<void>;
  kill(): void;
}

export interface JobWorld extends MetaWorld {
  readonly spans: Span[];
  /**
   * Starts a process with a worker. A restarted process uses the same `owner`. It may be given its
   * own store.
   */
  start(
    owner: string,
    options?: { readonly kind?: Partial<JobKind>; readonly store?: Store },
  ): TestWorker;
  /**
   * Queues an execution with one task, which has the given `name`, works for `ms` and fails `fails`
   * times.
   */
  ask(parameters: Attributes, changes?: Partial<ExecutionRequest>): Promise<number>;
  find(execution: number): Promise<Execution>;
  pass(seconds: number): Promise<void>;
  /** Returns an actor with the current time. */
  by(): Actor;
}

export const testVendor = { type: "TEST", id: 0 };

export async function withJobs(
  options: { readonly seed?: number; readonly rates?: StrictRates },
  body: (world: JobWorld) => Promise<void>,
): Promise<void> {
  await withMeta(options, async (meta) => {
    const workers = new Set<TestWorker>();
    const spans: Span[] = [];
    let lives = 0;
    await body({
      ...meta,
      spans,
      start(owner, { kind = {}, store = meta.store } = {}) {
        lives += 1;
        const process = meta.world.process(`${owner}#${lives}`);
        const life = { isKilled: false };
        const own = spanningKind({ spans, process, life });
        const worker = startWorker({ process, store, owner }, { ...own, ...kind });
        const stop = () => worker.stop().finally(() => workers.delete(started));
        const kill = () => {
          life.isKilled = true;
          process.kill();
          const nowMs = meta.world.nowMs();
          for (const span of spans) {
            if (span.worker === process.name) span.endMs = Math.min(span.endMs, nowMs);
          }
          workers.delete(started);
        };
        const started: TestWorker = { process, stop, kill };
        workers.add(started);
        return started;
      },
      async ask(parameters, changes = {}) {
        const tasks = [{ kind: testVendor.type, parameters }];
        const request: ExecutionRequest = {
          vendor: testVendor,
          trigger: "MANUAL",
          attributes: {},
          tasks,
          nowMs: meta.env.clock.now(),
          ...changes,
        };
        // Uses the fault-free store, because a retry on the strict one could queue the execution
        // twice.
        return value(await startExecution(meta.calm, { ...request, actor: null })).id;
      },
      find: async (id) =>
        (await meta.read((reader) => jobExecutions.get(reader, id))) ??
        assert.fail(`${id} is gone`),
      by: () => ({ actor: "ann", nowMs: meta.env.clock.now() }),
      pass: (seconds) => meta.env.clock.sleep(seconds * 1_000),
    });
    for (const worker of [...workers]) await worker.stop();
  });
}

function startWorker(
  of: { readonly process: SimulatedProcess; readonly store: Store; readonly owner: string },
  kind: JobKind,
): Pick<TestWorker, "stop"> {
  const { process, store, owner } = of;
  const worker = createJobWorker(process.env, { store, kinds: [kind] }, { owner });
  const closing = new AbortController();
  const running = runLoops(process.env, [worker.loop], closing.signal);
  return {
    async stop() {
      closing.abort();
      await running;
    },
  };
}

function spanningKind(by: {
  readonly spans: Span[];
  readonly process: SimulatedProcess;
  readonly life: { readonly isKilled: boolean };
}): JobKind {
  const { spans, process, life } = by;
  const worker = process.name;
  const nowMs = () => process.env.clock.monotonic();
  return {
    name: testVendor.type,
    effects: "none",
    runsMax: 1,
    triesMax: 3,
    kept: 1_000,
    async run({ env, log, report }, parameters, signal) {
      // A process that was killed mid-request still gets the store's response, and must not act on
      // it.
      if (life.isKilled) await new Promise(() => undefined);
      const task = String(parameters["name"]);
      const span: Span = { task, worker, startMs: nowMs(), endMs: Number.POSITIVE_INFINITY };
      spans.push(span);
      try {
        log.info(`${task} begins`);
        await env.clock.sleep(Number(parameters["ms"] ?? 0), signal);
        const runs = spans.filter((other) => other.task === task).length;
        if (runs <= Number(parameters["fails"] ?? 0)) throw new Error(`${task} fails`);
        report({ [`${task} took`]: nowMs() - span.startMs });
        log.info(`${task} ends`);
      } finally {
        span.endMs = nowMs();
      }
    },
  };
}

/** Returns the highest number of simultaneous spans among those that `isMeant` selects. */
export function togetherMost(
  spans: readonly Span[],
  isMeant: (span: Span) => boolean = () => true,
): number {
  const meant = spans.filter(isMeant);
  const at = (ms: number) =>
    meant.filter(({ startMs, endMs }) => startMs <= ms && ms < endMs).length;
  return Math.max(0, ...meant.map(({ startMs }) => at(startMs)));
}
