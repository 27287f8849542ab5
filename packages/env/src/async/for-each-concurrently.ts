// Works through a list with a limit on concurrency.

/**
 * Calls `visit` for each value, `limit` at a time. After a failure it starts no more calls, waits for
 * those in flight and throws the first failure.
 */
export async function forEachConcurrently<Value>(
  values: readonly Value[],
  limit: number,
  visit: (value: Value, index: number) => Promise<unknown>,
): Promise<void> {
  const remaining = values.entries();
  const failures: unknown[] = [];
  const work = async (): Promise<void> => {
    for (const [index, value] of remaining) {
      if (failures.length > 0) return;
      try {
        await visit(value, index);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, values.length) }, work));
  if (failures.length > 0) throw failures[0];
}
