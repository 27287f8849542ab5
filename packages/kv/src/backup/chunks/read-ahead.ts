// Reads several sequences at once and yields their values in order, within a limit on memory.

export interface ReadAheadLimits<Value> {
  /** The most sequences that are begun and not yet consumed. */
  readonly sequencesMax: number;
  /** While this much is waiting, only the first sequence is read, and only up to one batch. */
  readonly bytesMax: number;
  readonly batchMax: number;
  bytesOf(value: Value): number;
}

/** Passes its values to `emit`, which rejects once the signal is aborted. */
export type Sequence<Value> = (
  emit: (value: Value) => Promise<void>,
  signal: AbortSignal,
) => Promise<void>;

interface Begun<Value> {
  readonly values: Value[];
  outcome: "running" | "ended" | { readonly error: unknown };
}

/** A failure is thrown in its place in the order. No sequence outlives the generator. */
export async function* readAhead<Value>(
  sequences: AsyncIterator<Sequence<Value>>,
  { batchMax, bytesMax, bytesOf, sequencesMax }: ReadAheadLimits<Value>,
  outer: AbortSignal,
): AsyncGenerator<Value[]> {
  const stop = new AbortController();
  const begun: Begun<Value>[] = [];
  const waiting: (() => void)[] = [];
  let bytes = 0;
  const wakeAll = (): void => {
    for (const wake of waiting.splice(0)) wake();
  };
  async function until(isReady: () => boolean): Promise<void> {
    while (!isReady()) await new Promise<void>((resolve) => waiting.push(resolve));
  }

  async function run(sequence: Sequence<Value>): Promise<void> {
    const own: Begun<Value> = { values: [], outcome: "running" };
    begun.push(own);
    const signal = AbortSignal.any([outer, stop.signal]);
    const hasRoom = () => (begun[0] === own ? own.values.length < batchMax : bytes < bytesMax);
    try {
      await sequence(async (value) => {
        own.values.push(value);
        bytes += bytesOf(value);
        wakeAll();
        await until(() => signal.aborted || hasRoom());
        signal.throwIfAborted();
      }, signal);
      own.outcome = "ended";
    } catch (error) {
      own.outcome = { error };
    }
    wakeAll();
  }

  try {
    for (;;) {
      while (begun.length < sequencesMax) {
        const next = await sequences.next();
        if (next.done === true) break;
        void run(next.value);
      }
      const [first] = begun;
      if (first === undefined) return;
      await until(() => first.values.length > 0 || first.outcome !== "running");
      const batch = first.values.splice(0, batchMax);
      for (const value of batch) bytes -= bytesOf(value);
      if (batch.length === 0) begun.shift();
      wakeAll();
      if (batch.length > 0) yield batch;
      else if (typeof first.outcome === "object") throw first.outcome.error;
    }
  } finally {
    stop.abort();
    wakeAll();
    await until(() => begun.every(({ outcome }) => outcome !== "running"));
    await sequences.return?.();
  }
}
