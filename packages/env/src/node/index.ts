// The production Env: the system clock, secure randomness, pino for logs and prom-client for
// metrics.

import type { Env } from "../env.ts";
import { createNodeClock } from "./clock.ts";
import { createNodeLog, type NodeLogOptions } from "./log.ts";
import { createNodeMetrics, type ProcessMetricsOptions } from "./metrics.ts";
import { createNodeRandom } from "./random.ts";
import { threadTimes } from "./thread-times.ts";

export type { LogFormat, LogLevel, LogStream, NodeLogOptions } from "./log.ts";
/** For worker threads, which need no log and no metrics. */
export { createNodeClock, createNodeRandom };

export interface NodeEnvOptions {
  /** The `service` field of every log line, such as `registry`. */
  readonly service: string;
  readonly log: NodeLogOptions;
  /** Also measure this process: CPU, memory, garbage collection, lag of the event loop. */
  readonly processMetrics?: ProcessMetricsOptions;
}

export interface NodeEnv extends Env {
  /** All metrics in Prometheus' text format, of media type `metricsContentType`. */
  renderMetrics(): Promise<string>;
  readonly metricsContentType: string;
  /**
   * Writes buffered log output. Output is buffered only if the destination was temporarily full.
   */
  flush(): void;
  /** Returns the latest warnings and errors of the log, oldest first, as in its JSON format. */
  recentWarnings(): unknown[];
}

export function createNodeEnv(options: NodeEnvOptions): NodeEnv {
  const { log, flush, recentWarnings } = createNodeLog(options.service, options.log);
  const metrics = createNodeMetrics(options.processMetrics ?? null);
  return {
    clock: { ...createNodeClock(), threadTimes },
    random: createNodeRandom(),
    log,
    metrics: metrics.metrics,
    buggify: () => false,
    renderMetrics: metrics.render,
    metricsContentType: metrics.contentType,
    flush,
    recentWarnings,
  };
}

/** For a short command: the libraries for logs and metrics load only if it uses either. */
export function createLazyNodeEnv(options: NodeEnvOptions): NodeEnv {
  let env: NodeEnv | undefined;
  const load = (): NodeEnv => {
    env ??= createNodeEnv(options);
    return env;
  };
  return {
    clock: { ...createNodeClock(), threadTimes },
    random: createNodeRandom(),
    get log() {
      return load().log;
    },
    get metrics() {
      return load().metrics;
    },
    buggify: () => false,
    renderMetrics: () => load().renderMetrics(),
    get metricsContentType() {
      return load().metricsContentType;
    },
    flush: () => env?.flush(),
    recentWarnings: () => env?.recentWarnings() ?? [],
  };
}
