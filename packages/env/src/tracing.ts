// The interface for distributed tracing. An Env has a tracer only while tracing is on.

import { errorCode } from "./errors.ts";

/** Named as in OpenTelemetry's semantic conventions. They must never contain secrets or tokens. */
export type SpanAttributes = Readonly<Record<string, string | number>>;

export interface Tracer {
  /** Starts the span of an incoming request, under the caller's W3C `traceparent` if that is valid. */
  startServer(name: string, traceparent: string | null, attributes: SpanAttributes): Span;
  /** Starts the span of a call under the running span. Without one, as in background work, it is null. */
  startClient(name: string, attributes: SpanAttributes): Span | null;
  /** Sends the remaining spans, and waits only briefly for the collector. It never rejects. */
  close(): Promise<void>;
}

export interface Span {
  /** The W3C header that makes another process continue the trace under this span. */
  readonly traceparent: string;
  /** Runs `work` with this as the running span, which its asynchronous calls inherit. */
  run<T>(work: () => T): T;
  set(attributes: SpanAttributes): void;
  /** `errorType` is a code, because an error's message may hold a secret. */
  end(errorType?: string): void;
}

/** Runs `work` in the span, if there is one, and then ends it. */
export function inSpan<T>(span: Span | null | undefined, work: () => Promise<T>): Promise<T> {
  if (span === null || span === undefined) return work();
  const result = span.run(work);
  result.then(
    () => span.end(),
    (error: unknown) => span.end(errorTypeOf(error)),
  );
  return result;
}

export function errorTypeOf(error: unknown): string {
  return errorCode(error) ?? "_OTHER";
}
