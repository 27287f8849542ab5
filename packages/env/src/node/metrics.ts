// Prometheus metrics. Each Env has its own registry, so two in one process share nothing.

import { createRequire } from "node:module";
import type { Registry } from "prom-client";
import type { Counter, Gauge, Histogram, MetricOptions, Metrics } from "../env.ts";
import { assert } from "../errors.ts";

const require = createRequire(import.meta.url);
/** Loads on first use, because short commands and worker threads have no metrics. */
const prom = () => require("prom-client") as typeof import("prom-client");

export interface NodeMetrics {
  readonly metrics: Metrics;
  readonly contentType: string;
  render(): Promise<string>;
}

export interface ProcessMetricsOptions {
  /**
   * The sampling interval for event loop lag. The interval itself is included in the measured lag.
   * Sampling every 10 ms costs 0.3% of a core.
   */
  readonly lagLookMs: number;
}

/** Collects no process metrics if `process` is null. */
export function createNodeMetrics(process: ProcessMetricsOptions | null): NodeMetrics {
  const { collectDefaultMetrics, Registry } = prom();
  const registry = new Registry();
  if (process !== null) {
    const { lagLookMs: eventLoopMonitoringPrecision } = process;
    collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision });
  }
  return {
    metrics: {
      counter: (name, given) => counter(registry, name, given),
      gauge: (name, given) => gauge(registry, name, given),
      summary: (name, given) => summary(registry, name, given),
      histogram: (name, given) => histogram(registry, name, given),
    },
    contentType: registry.contentType,
    render: () => registry.metrics(),
  };
}

function counter(registry: Registry, name: string, options: MetricOptions): Counter {
  const PromCounter = prom().Counter;
  const known = registry.getSingleMetric(name);
  assert(known === undefined || known instanceof PromCounter, `metric ${name} is not a counter`);
  const metric =
    known ?? new PromCounter({ ...configuration(name, options), registers: [registry] });
  return { add: (amount = 1, labels = {}) => metric.inc(labels, amount) };
}

function gauge(registry: Registry, name: string, options: MetricOptions): Gauge {
  const PromGauge = prom().Gauge;
  const known = registry.getSingleMetric(name);
  assert(known === undefined || known instanceof PromGauge, `metric ${name} is not a gauge`);
  const metric = known ?? new PromGauge({ ...configuration(name, options), registers: [registry] });
  return { set: (value, labels = {}) => metric.set(labels, value), reset: () => metric.reset() };
}

function histogram(registry: Registry, name: string, options: MetricOptions): Histogram {
  const PromHistogram = prom().Histogram;
  const known = registry.getSingleMetric(name);
  assert(
    known === undefined || known instanceof PromHistogram,
    `metric ${name} is not a histogram`,
  );
  const buckets = options.buckets === undefined ? {} : { buckets: [...options.buckets] };
  const metric =
    known ??
    new PromHistogram({ ...configuration(name, options), ...buckets, registers: [registry] });
  return { observe: (value, labels = {}) => metric.observe(labels, value) };
}

function summary(registry: Registry, name: string, options: MetricOptions): Histogram {
  const PromSummary = prom().Summary;
  const known = registry.getSingleMetric(name);
  assert(known === undefined || known instanceof PromSummary, `metric ${name} is not a summary`);
  const quantiles = { percentiles: [0.5, 0.9, 0.99], maxAgeSeconds: 600, ageBuckets: 2 };
  const metric =
    known ??
    new PromSummary({ ...configuration(name, options), ...quantiles, registers: [registry] });
  return { observe: (value, labels = {}) => metric.observe(labels, value) };
}

function configuration(name: string, options: MetricOptions) {
  return { name, help: options.help, labelNames: [...(options.labels ?? [])] };
}
