// The program of a worker process: its messages, signals and exit. worker-child.ts starts it.

import { setMaxListeners } from "node:events";
import type { Server } from "node:net";
import { keepNextTickFast } from "@sampan/env/next-tick";
import type { NodeEnv } from "@sampan/env/node";
import { RequestOutcomes } from "@sampan/registry";
import { createChildEnv } from "../child/child-env.ts";
import { heartbeatMs } from "../child/supervision.ts";
import { limitHeap } from "../config/heap.ts";
import { planMemory } from "../config/memory.ts";
import { withMemoryBudget } from "../config/memory-budget.ts";
import { withTracing } from "../tracing/tracing.ts";
import type { FromWorker, ToWorker, WorkerStart } from "./messages.ts";
import { runWorker } from "./worker.ts";

const stopping = new AbortController();
setMaxListeners(0, stopping.signal);
let env: NodeEnv | null = null;
let reload = (): void => undefined;
let onSocket = (_socket: Server): void => undefined;

// Without the main process, nothing holds the data directory. Exit at once, as in a crash of the
// whole registry, so that the next start finds the port free.
process.once("disconnect", () => process.exit(1));
if (!process.connected) process.exit(1);
// A terminal sends its signals to every process of the group.
process.on("SIGINT", () => stopping.abort());
process.on("SIGTERM", () => stopping.abort());
process.on("SIGHUP", () => reload());
process.on("message", (message: ToWorker, socket) => {
  switch (message.type) {
    case "start":
      return void run(message);
    case "listen":
      return onSocket(socket as Server);
    case "render-metrics":
      return void env?.renderMetrics().then((text) => send({ type: "metrics", text }));
    case "reload":
      return reload();
    case "stop":
      return stopping.abort();
  }
});

function send(message: FromWorker): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()));
}

async function run(start: WorkerStart): Promise<void> {
  limitHeap(planMemory(start.config));
  keepNextTickFast();
  const plain = createChildEnv("registry", start.config, { worker: start.worker });
  const outcomes = new RequestOutcomes(plain.clock);
  setInterval(
    () =>
      void send({ type: "heartbeat", tallies: outcomes.take(), counts: outcomes.totals.take() }),
    heartbeatMs,
  );
  const budgeted = withMemoryBudget(plain, start.config.workers);
  env = await withTracing(budgeted, { service: "registry", version: start.version });
  const ended = await runWorker(
    env,
    {
      ...start,
      outcomes,
      requestSocket(use) {
        onSocket = use;
        void send({ type: "opened" });
      },
      showReady: () => void send({ type: "listening" }),
      onReload(listener) {
        reload = listener;
      },
    },
    stopping.signal,
  );
  await env.tracer?.close();
  if (!ended.ok) await send({ type: "failed", error: ended.error });
  plain.flush();
  process.exit(ended.ok ? 0 : 1);
}
