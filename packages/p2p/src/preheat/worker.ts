// Runs the preheat tasks that supernodes send to this node, and reports their progress. A task
// ends when its link closes.

import type { Env } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Link } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import { runTask, type Task } from "./run-task.ts";
import type { Loader, Outcome, TaskMessage } from "./task.ts";

/** Maximum tasks per supernode. Further ones fail. A supernode runs fewer jobs than this. */
const tasksMax = 16;
const reportMs = 1_000;
/** The largest number in a progress message. A manifest may declare any size. */
const reportedBytesMax = 2 ** 48 - 1;

type Tasks = Map<number, Task & { readonly stop: AbortController }>;

export class PreheatWorker {
  readonly #env: Env;
  readonly #loader: Loader;
  readonly #tasks = new WeakMap<Link, Tasks>();

  constructor(env: Env, loader: Loader) {
    this.#env = env;
    this.#loader = loader;
  }

  /** Handles a message. Returns false if it is not a supernode's preheat request. */
  take(link: Link, message: Message): boolean {
    if (link.role !== "supernode") return false;
    if (message.type === "preheat-cancel") this.#tasksOf(link).get(message.job)?.stop.abort();
    else if (
      message.type === "preheat-image" ||
      message.type === "preheat-pull" ||
      message.type === "preheat-startup" ||
      message.type === "preheat-file"
    ) {
      const running = this.#tasksOf(link).get(message.job);
      if (running === undefined) void this.#run(link, message);
      else running.message = message;
    } else return false;
    return true;
  }

  #tasksOf(link: Link): Tasks {
    const known = this.#tasks.get(link);
    if (known !== undefined) return known;
    const tasks: Tasks = new Map();
    this.#tasks.set(link, tasks);
    void link.closed.then(() => {
      for (const { stop } of tasks.values()) stop.abort();
    });
    return tasks;
  }

  async #run(link: Link, message: TaskMessage): Promise<void> {
    const { job } = message;
    const finish = ({ state, error }: Outcome): void => {
      const reason = state === "succeeded" ? "" : error || state;
      link.send({ type: "preheat-done", job, skipped: state === "skipped", error: reason });
    };
    const tasks = this.#tasksOf(link);
    if (tasks.size >= tasksMax) {
      finish({ state: "failed", error: `the node is already running ${tasksMax} preheat tasks` });
      return;
    }
    const stop = new AbortController();
    const task = { message, progress: { bytesDone: 0, bytesTotal: 0 }, stop };
    tasks.set(job, task);
    const report = (): undefined => {
      const bytesTotal = Math.min(task.progress.bytesTotal, reportedBytesMax);
      const bytesDone = Math.min(task.progress.bytesDone, bytesTotal);
      link.send({ type: "preheat-progress", job, bytesDone, bytesTotal });
    };
    void runPeriodically(this.#env.clock, { intervalMs: reportMs, run: report }, stop.signal);
    const outcome = await runTask(this.#loader, task, stop.signal);
    stop.abort();
    tasks.delete(job);
    report();
    finish(outcome);
  }
}
