// Passes the abort of a signal on to a controller.

/** Aborts `controller` when `signal` aborts, until `stop` is called. */
export function follow(controller: AbortController, signal: AbortSignal): { stop(): void } {
  const abort = (): void => controller.abort(signal.reason);
  if (signal.aborted) abort();
  signal.addEventListener("abort", abort, { once: true });
  return { stop: () => signal.removeEventListener("abort", abort) };
}
