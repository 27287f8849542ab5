// Reads and deletes the records in a range of any length.

import { errorCode } from "@sampan/env";
import type { Entry, Range, Reader, Transaction } from "@sampan/kv/txn";
import { scanPages } from "./scan-pages.ts";
import { oneSnapshot } from "./snapshot.ts";
import type { Row, Table, TableReads } from "./table.ts";

const limit = 1_000;

export interface ListOptions {
  /** A record of a newer release still throws, so that the work is left to that release. */
  readonly skipsDamaged?: boolean;
}

/** Yields the records in key order, reading one page at a time. */
export async function* scanValues<Id, Value>(
  reader: Reader,
  table: Table<Id, Value>,
  range = table.range(),
  { skipsDamaged = false }: ListOptions = {},
): AsyncGenerator<Value> {
  for await (const entries of scanPages(oneSnapshot(reader), range, { limit })) {
    for (const { value } of entries) {
      try {
        yield table.decode(value);
      } catch (error) {
        if (!skipsDamaged || errorCode(error) !== "corrupt") throw error;
      }
    }
  }
}

export async function listValues<Id, Value>(
  reader: Reader,
  table: Table<Id, Value>,
  range = table.range(),
  options?: ListOptions,
): Promise<Value[]> {
  return await Array.fromAsync(scanValues(reader, table, range, options));
}

export async function listIds<Id, Value>(
  reader: Reader,
  table: Table<Id, Value>,
  range = table.range(),
): Promise<Id[]> {
  const ids: Id[] = [];
  for await (const page of table.idPages(oneSnapshot(reader), range, { limit })) ids.push(...page);
  return ids;
}

export async function hasRows(reader: Reader, range: Range): Promise<boolean> {
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}

/** Yields the rows in key order. An unreadable one throws or is left out, as in other reads of `table`. */
export async function* scanRows<Id, Value>(
  reader: Reader,
  table: TableReads<Id, Value>,
  range: Range,
  pageRows = limit,
): AsyncGenerator<Row<Id, Value>> {
  for await (const rows of table.pages(oneSnapshot(reader), range, { limit: pageRows }))
    yield* rows;
}

/** Returns the first readable row that matches. It scans the table, which only a repair is worth. */
export async function findRow<Id, Value>(
  reader: Reader,
  table: Table<Id, Value>,
  matches: (row: Row<Id, Value>) => boolean,
  range = table.range(),
): Promise<Row<Id, Value> | null> {
  for await (const rows of table.readable.pages(oneSnapshot(reader), range, { limit })) {
    const found = rows.find(matches);
    if (found !== undefined) return found;
  }
  return null;
}

/** Deletes one page of the range. Returns true if more may remain. */
export async function deletePage(transaction: Transaction, range: Range): Promise<boolean> {
  const entries = await transaction.scan(range, { limit, keysOnly: true });
  for (const { key } of entries) transaction.delete(key);
  return entries.length === limit;
}

const rowsPage = 64;

export async function* rowsIn(reader: Reader, all: Range, reverse = false): AsyncGenerator<Entry> {
  for await (const page of scanPages(oneSnapshot(reader), all, { limit: rowsPage, reverse })) {
    yield* page;
  }
}
