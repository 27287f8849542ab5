// Runs the additional processes of `--workers`. The main process is a complete registry: it holds the
// data directory, migrates the records and runs all background work. The others accept connections
// on its socket, serve pulls from the shared store, and relay the other requests to it (relay.ts).

import { setMaxListeners } from "node:events";
import { err, ok, type Result } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import { createHttpServer, type HttpHandler } from "@sampan/registry";
import { keepRunning } from "../child/supervision.ts";
import type { Config } from "../config/config.ts";
import { listen } from "../http/listener.ts";
import { mergeMetrics } from "./merge-metrics.ts";
import type { WorkerStart } from "./messages.ts";
import { onlyFromWorkers, relayHost } from "./relay.ts";
import { spawnWorker, type WorkerChild, type WorkerChildDeps } from "./worker-child.ts";

/** The relay port closes after the workers, so only abandoned requests can be left on it. */
const relayDrainMs = 1_000;

export interface WorkersDeps extends WorkerChildDeps {
  /** Handles the requests that workers relay. */
  readonly handler: HttpHandler;
}

export interface WorkersOptions {
  readonly config: Config;
  readonly dataDirectory: string;
  readonly version: string;
}

export interface Workers {
  /** Resolves when every worker accepts connections. The error is one line for the operator. */
  start(): Promise<Result<null, string>>;
  /** Renders the metrics of all processes. */
  renderMetrics(): Promise<string>;
  /** Makes the workers read the TLS certificate again. */
  reload(): void;
  /** Resolves when the workers have finished their requests and exited. */
  stop(): Promise<void>;
}

/** The workers begin to stop when the signal is aborted. */
export function createWorkers(
  env: NodeEnv,
  { handler, ...childDeps }: WorkersDeps,
  options: WorkersOptions,
  signal: AbortSignal,
): Workers {
  const { config } = options;
  const children = new Map<number, WorkerChild>();
  const supervisions: Promise<void>[] = [];
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal);
  stopping.signal.addEventListener("abort", () => {
    for (const child of children.values()) child.stop();
  });
  signal.addEventListener("abort", () => stopping.abort());
  let closeRelay = async (): Promise<void> => undefined;

  function spawn(start: WorkerStart): WorkerChild {
    const child = spawnWorker(env, childDeps, start);
    children.set(start.worker, child);
    return child;
  }

  /** Replaces a worker whenever it ends, unless its first start fails. */
  async function supervise(start: WorkerStart, first: WorkerChild): Promise<void> {
    if (!(await first.started).ok) return;
    const report = (reason: string, pauseMs: number): void =>
      env.log.error("a worker ended; replacing it", { worker: start.worker, reason, pauseMs });
    await keepRunning(env, { first, spawn: () => spawn(start), report }, stopping.signal);
  }

  return {
    async start() {
      const secret = env.random.uuid();
      const relayServer = createHttpServer(env, onlyFromWorkers(handler, secret), {
        stallMs: config.stallTimeout,
        connectionsMax: config.connectionsMax * config.workers,
        trustedProxies: [{ address: relayHost, bits: 32, family: "ipv4" }],
      });
      const address = { host: relayHost, port: 0 };
      const port = await listen(env, relayServer, { address, flag: "--workers" });
      if (!port.ok) return port;
      closeRelay = () => port.value.drain(relayDrainMs);
      if (signal.aborted) return ok(null);
      const relay = { port: port.value.address.port, secret };
      for (let worker = 2; worker <= config.workers; worker += 1) {
        const start: WorkerStart = { type: "start", worker, relay, ...options };
        supervisions.push(supervise(start, spawn(start)));
      }
      for (const [worker, child] of [...children]) {
        const started = await child.started;
        if (started.ok || signal.aborted) continue;
        return err(`cannot start worker ${worker}: ${started.error}`);
      }
      return ok(null);
    },
    async renderMetrics() {
      const serving = [...children].filter(([, child]) => child.isServing);
      const pages = await Promise.all(
        serving.map(async ([worker, child]) => [worker, await child.renderMetrics()] as const),
      );
      const answered = pages.filter((page): page is [number, string] => page[1] !== null);
      return mergeMetrics(new Map([[1, await env.renderMetrics()], ...answered]));
    },
    reload() {
      for (const child of children.values()) child.reload();
    },
    async stop() {
      stopping.abort();
      await Promise.all(supervisions);
      await closeRelay();
    },
  };
}
