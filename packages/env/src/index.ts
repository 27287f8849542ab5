// The package's entry point: the Env interfaces, the error types and Result.

export { withAnySignal } from "./any-signal.ts";
export type {
  Clock,
  Counter,
  Env,
  Gauge,
  Histogram,
  Labels,
  Log,
  LogFields,
  MetricOptions,
  Metrics,
  Random,
  ThreadTimes,
  Timer,
} from "./env.ts";
export {
  AssertionError,
  assert,
  errorCode,
  errorMessage,
  IoError,
  unreachable,
} from "./errors.ts";
export { ownBytes } from "./memory/own-bytes.ts";
export { err, ok, type Result } from "./result.ts";
export { isDueAt, isFuture } from "./time/deadlines.core.ts";
export {
  type ClockHistory,
  type Correction,
  earliestTimeMs,
  isClockHistory,
  type Leap,
  leapHoldMs,
  newHistory,
  skewMsMax,
  timesAgree,
  totalLeapMs,
  usualDowntimeMsMax,
  withCorrection,
  withoutUnconfirmed,
} from "./time/history.core.ts";
export { type LeapHistory, RecentLeaps } from "./time/recent-leaps.ts";
export { isSaveDue, type SavedHistory } from "./time/saving.core.ts";
export { type TrustedTime, trustedTime } from "./time/trusted-time.ts";
export { errorTypeOf, inSpan, type Span, type SpanAttributes, type Tracer } from "./tracing.ts";
