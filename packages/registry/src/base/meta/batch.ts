// Reads records of several tables with one request.

import type { Key, Reader } from "@sampan/kv/txn";

/** One key, and how to read what is stored under it. See `at` and `presence` of a table. */
export interface Lookup<Value> {
  readonly key: Key;
  read(stored: Uint8Array | null): Value;
}

type Part = Lookup<unknown> | readonly Lookup<unknown>[];

type Found<Of> =
  Of extends Lookup<infer Value>
    ? Value
    : Of extends readonly Lookup<infer Value>[]
      ? Value[]
      : never;

/**
 * Returns a value for each lookup, and a list of values for each list of lookups. Every record is
 * decoded at once, so an unreadable one throws even if the caller would not have used it.
 */
export async function readBatch<const Parts extends readonly Part[]>(
  reader: Reader,
  parts: Parts,
): Promise<{ -readonly [Index in keyof Parts]: Found<Parts[Index]> }> {
  const all: readonly Part[] = parts;
  const stored = await reader.getMany(all.flat().map(({ key }) => key));
  let next = 0;
  const read = (lookup: Lookup<unknown>) => lookup.read(stored[next++] ?? null);
  const found = all.map((part) => ("key" in part ? read(part) : part.map(read)));
  return found as { -readonly [Index in keyof Parts]: Found<Parts[Index]> };
}
