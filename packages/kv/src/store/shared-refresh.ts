// Lets concurrent callers share a request for state that may change at any time.

/**
 * Returns a function that resolves with the result of a `refresh` that started after the call. At
 * most one runs at a time, and the callers that arrive meanwhile share the next.
 */
export function shareRefresh<Value>(refresh: () => Promise<Value>): () => Promise<Value> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<Value> | null = null;
  return () => {
    if (next !== null) return next;
    next = previous.then(() => {
      next = null;
      return refresh();
    });
    previous = next.catch(() => undefined);
    return next;
  };
}
