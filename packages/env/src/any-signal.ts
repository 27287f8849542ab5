// In place of `AbortSignal.any`, whose signals Node keeps for as long as they have a listener, and with
// them all that the listener refers to.

/** `run`'s signal is aborted with the first of `signals`, until `run` is over. */
export async function withAnySignal<Value>(
  signals: readonly AbortSignal[],
  run: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const any = new AbortController();
  const follow = (): void => {
    const first = signals.find(({ aborted }) => aborted);
    if (first !== undefined) any.abort(first.reason);
  };
  follow();
  for (const signal of signals) signal.addEventListener("abort", follow);
  try {
    return await run(any.signal);
  } finally {
    for (const signal of signals) signal.removeEventListener("abort", follow);
  }
}
