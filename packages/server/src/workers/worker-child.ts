// One worker process, as the main process sees it.

import { fork } from "node:child_process";
import type { Server } from "node:net";
import { fileURLToPath } from "node:url";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { RequestOutcomes } from "@sampan/registry";
import { endOf, startWatchdog } from "../child/supervision.ts";
import { planMemory, workerArguments } from "../config/memory.ts";
import type { FromWorker, ToWorker, WorkerStart } from "./messages.ts";

const program = fileURLToPath(new URL("./worker-process.js", import.meta.url));
/** A scrape leaves out a worker that takes longer. */
const metricsWaitMs = 3_000;
/** After the drain timeout, a worker has this long to close its stores before it is killed. */
const closeWaitMs = 5_000;

export interface WorkerChild {
  /** Resolves when the worker accepts connections, or with the reason why it ended before that. */
  readonly started: Promise<Result<null, string>>;
  /** Resolves with the reason when the process has ended. */
  readonly ended: Promise<string>;
  readonly isServing: boolean;
  /** Returns null if the worker does not respond in time. */
  renderMetrics(): Promise<string | null>;
  reload(): void;
  /** Lets the worker finish its requests and exit. */
  stop(): void;
}

export interface WorkerChildDeps {
  /** The registry's listening server. */
  readonly server: Server;
  /** Receives the results of the worker's requests. */
  readonly outcomes: RequestOutcomes;
}

/** Starts a worker, which shares the listening socket of `server`. */
export function spawnWorker(
  env: Env,
  { server, outcomes }: WorkerChildDeps,
  start: WorkerStart,
): WorkerChild {
  const child = fork(program, [], {
    execArgv: workerArguments(planMemory(start.config), process),
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    serialization: "advanced",
  });
  const fields = { worker: start.worker, pid: child.pid ?? 0 };
  const watchdog = startWatchdog(env, child, (fault) =>
    env.log.error(`killing a worker that ${fault}`, fields),
  );
  let isServing = false;
  let failure: string | null = null;
  /** Concurrent scrapes share one request. */
  let scrape: Promise<string | null> | null = null;
  let onMetrics = (_text: string | null): void => undefined;

  function send(message: ToWorker, socket?: Server): void {
    // Sending fails only if the process has ended, which `ended` reports.
    if (child.connected) child.send(message, socket, () => undefined);
  }

  const ended = endOf(child).then((reason) => {
    isServing = false;
    onMetrics(null);
    return failure ?? reason;
  });
  const started = new Promise<Result<null, string>>((resolve) => {
    void ended.then((reason) => resolve(err(reason)));
    child.on("message", (message: FromWorker) => {
      switch (message.type) {
        case "heartbeat":
          outcomes.totals.add(message.counts);
          return outcomes.add(message.tallies);
        case "opened":
          // Otherwise the registry is stopping.
          if (server.listening) send({ type: "listen" }, server);
          return;
        case "listening":
          isServing = true;
          env.log.info("worker started", fields);
          return resolve(ok(null));
        case "metrics":
          return onMetrics(message.text);
        case "failed":
          failure = message.error;
      }
    });
  });
  send(start);

  return {
    started,
    ended,
    get isServing() {
      return isServing;
    },
    renderMetrics() {
      scrape ??= new Promise((resolve) => {
        const late = env.clock.timer(metricsWaitMs, () => onMetrics(null));
        onMetrics = (text) => {
          late.cancel();
          scrape = null;
          resolve(text);
        };
        send({ type: "render-metrics" });
      });
      return scrape;
    },
    reload: () => send({ type: "reload" }),
    stop() {
      send({ type: "stop" });
      watchdog.expectExit(start.config.drainTimeout + closeWaitMs);
    },
  };
}
