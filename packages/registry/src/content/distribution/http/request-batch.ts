// Groups the requests that arrive in one turn of the event loop. All of them are parsed, then all
// are handled, and those that need no I/O are answered together. Each step's code stays in the CPU's
// caches, and a client with many connections is woken once for all of its responses. Hot path.

/** Resolves once the event loop has read every connection that is ready. It sets no timer. */
export type JoinBatch = () => Promise<void>;

export function createRequestBatches(): JoinBatch {
  let batch: Promise<void> | null = null;
  return () => {
    batch ??= new Promise((resolve) => {
      // tidy: the turn of the real event loop, in which the sockets are read
      setImmediate(() => {
        batch = null;
        resolve();
      });
    });
    return batch;
  };
}
