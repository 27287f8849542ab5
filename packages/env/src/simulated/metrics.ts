// Metrics that a test can read back.

import type { Labels, MetricOptions, Metrics } from "../env.ts";
import { assert } from "../errors.ts";

export interface SimulatedMetrics extends Metrics {
  /**
   * Returns a counter's sum, a gauge's last value or a histogram's number of observations. Returns
   * null if the metric was never updated with these labels.
   */
  value(name: string, labels?: Labels): number | null;
}

type Kind = keyof Metrics;

interface Metric {
  readonly kind: Kind;
  readonly labels: readonly string[];
  readonly values: Map<string, number>;
}

export function createSimulatedMetrics(): SimulatedMetrics {
  const metrics = new Map<string, Metric>();

  const find = (kind: Kind, name: string, options: MetricOptions): Metric => {
    const known = metrics.get(name);
    assert(known === undefined || known.kind === kind, `metric ${name} is not a ${kind}`);
    if (known !== undefined) return known;
    const made = { kind, labels: options.labels ?? [], values: new Map<string, number>() };
    metrics.set(name, made);
    return made;
  };

  const observer =
    (kind: Kind): Metrics["histogram"] =>
    (name, options) => {
      const metric = find(kind, name, options);
      return { observe: (_value, labels = {}) => add(metric, labels, 1) };
    };

  return {
    counter: (name, options) => {
      const metric = find("counter", name, options);
      return {
        add: (amount = 1, labels = {}) => {
          assert(amount >= 0, `counter ${name} cannot decrease`);
          add(metric, labels, amount);
        },
      };
    },
    gauge: (name, options) => {
      const metric = find("gauge", name, options);
      return {
        set: (value, labels = {}) => metric.values.set(keyOf(metric, labels), value),
        reset: () => metric.values.clear(),
      };
    },
    histogram: observer("histogram"),
    summary: observer("summary"),
    value: (name, labels = {}) => {
      const metric = metrics.get(name);
      return metric?.values.get(keyOf(metric, labels)) ?? null;
    },
  };
}

function add(metric: Metric, labels: Labels, amount: number): void {
  const key = keyOf(metric, labels);
  metric.values.set(key, (metric.values.get(key) ?? 0) + amount);
}

/** An undeclared label is a bug in the caller, as in prom-client. */
function keyOf(metric: Metric, labels: Labels): string {
  for (const name of Object.keys(labels)) {
    assert(metric.labels.includes(name), `label ${name} was not declared`);
  }
  let key = "";
  for (const name of metric.labels) key += `${labels[name] ?? ""}\0`;
  return key;
}
