// The interfaces for time, randomness, logging and metrics. Components take an Env as their first
// argument; node/ implements it for production and simulated/ for deterministic tests.

import type { Tracer } from "./tracing.ts";

export interface Env {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly metrics: Metrics;
  /** Absent unless tracing is on. */
  readonly tracer?: Tracer;
  /**
   * Occasionally returns true in a simulation, at sites that the seed enables; always false
   * otherwise. Production code uses it to trigger rare but legal behaviour (FoundationDB's
   * BUGGIFY).
   */
  buggify(site: string): boolean;
}

/** The only source of time in the system. */
export interface Clock {
  /** Wall clock, milliseconds since the Unix epoch. May jump: see `trustedTime`. */
  now(): number;
  /** Milliseconds since an arbitrary start, fractional. Never goes back. */
  monotonic(): number;
  /** Resolves after `ms`; rejects with the signal's reason when it is aborted first. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  /** Calls `fire` once after `ms`, unless cancelled. An exception in `fire` ends the process. */
  timer(ms: number, fire: () => void): Timer;
  /**
   * Calls `fire` once the IO events that are ready now have been handled. A virtual clock lacks this,
   * because its timers of 0 ms do the same.
   */
  readonly afterIo?: (fire: () => void) => void;
  /** Returns null if the system does not report them. A virtual clock lacks this. */
  readonly threadTimes?: () => ThreadTimes | null;
}

/** Totals of the calling thread. Only their differences count. */
export interface ThreadTimes {
  readonly ranMs: number;
  /** The time in which the thread was ready to run, but got no core. */
  readonly waitedMs: number;
}

export interface Timer {
  /** After this `fire` is not called. Cancelling twice, or after the firing, does nothing. */
  cancel(): void;
  /** Lets the process exit while the timer is pending. A virtual clock lacks this. */
  unref?(): void;
}

/** The production implementation is cryptographically secure; the simulated one is seeded. */
export interface Random {
  /** A whole number, 0 ≤ n < `below`; `below` is at most 2^32. */
  int(below: number): number;
  /** A fraction, 0 ≤ f < 1. */
  fraction(): number;
  bytes(count: number): Uint8Array;
  /** A version 4 UUID, lower case (RFC 9562). */
  uuid(): string;
}

export type LogFields = Readonly<Record<string, unknown>>;

/** A structured logger. Fields must never contain secrets or tokens. */
export interface Log {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  /** Something the operator may want to change. */
  warn(message: string, fields?: LogFields): void;
  /** Something is broken. Fails a simulated run unless its workload expects it. */
  error(message: string, fields?: LogFields): void;
  /**
   * Records that a rare branch was taken, at debug level, so that a test can check its coverage.
   */
  mark(name: string): void;
  /** Returns a logger that adds these fields to every line. */
  with(fields: LogFields): Log;
}

export type Labels = Readonly<Record<string, string>>;

export interface Counter {
  add(amount?: number, labels?: Labels): void;
}

export interface Gauge {
  set(value: number, labels?: Labels): void;
  /** Removes every series. */
  reset(): void;
}

export interface Histogram {
  /** `value` is in the unit of the metric's name, for times seconds. */
  observe(value: number, labels?: Labels): void;
}

export interface MetricOptions {
  readonly help: string;
  readonly labels?: readonly string[];
  /** Upper bounds of a histogram's buckets, rising. */
  readonly buckets?: readonly number[];
}

/** Prometheus' data model. Registering a name twice returns the same metric. */
export interface Metrics {
  counter(name: string, options: MetricOptions): Counter;
  gauge(name: string, options: MetricOptions): Gauge;
  histogram(name: string, options: MetricOptions): Histogram;
  /** Reports the quantiles 0.5, 0.9 and 0.99 of the last five to ten minutes. */
  summary(name: string, options: MetricOptions): Histogram;
}
