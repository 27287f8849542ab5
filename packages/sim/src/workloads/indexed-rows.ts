// Indexed rows, written as TiDB does: a pessimistic transaction locks rows, and also changes their index
// entries, which it does not lock. Every snapshot must have exactly the index entries of its rows, and
// exactly the updates that were committed before it.

import type { Reader, Store, Timestamp } from "@sampan/kv/txn";
import { attempt, attemptRead } from "./attempt.ts";
import type { Client, StepResult, Workload } from "./workload.ts";

/** A row's value is in one of these groups, and its index entry is under that group. */
const groups = [0, 1, 2];
const indexMark = "/~index-";

export interface IndexedRowsOptions {
  readonly rows: number;
  /** The number of steps in ten that write. */
  readonly updatesOfTen: number;
}

/** The value of a row and of its index entry. */
interface Row {
  readonly id: number;
  readonly group: number;
  /** It rises by one with each update. */
  readonly version: number;
  /** The number of the attempt that wrote it. */
  readonly writer: number;
}

interface RowAt extends Row {
  readonly at: Timestamp;
}

export function isIndexKey(key: Uint8Array): boolean {
  return Buffer.from(key).includes(indexMark);
}

/** The keys lie among those of the other workloads, so a split separates rows from index entries. */
const rowKey = (id: number) => Buffer.from(`bank/~row-${id}`);
const indexKey = (id: number, group: number) =>
  Buffer.from(`${group === 0 ? "list" : "pair"}${indexMark}${group}-${id}`);

export function createIndexedRows(
  { rows, updatesOfTen }: IndexedRowsOptions,
  problem: (text: string) => void,
): Workload<Store> {
  const ids = Array.from({ length: rows }, (_, id) => id);
  const committed: RowAt[] = [];
  const seen: RowAt[] = [];
  const failedWriters = new Set<number>();
  let writers = 0;

  async function update({ env: { random }, target: store }: Client<Store>): Promise<StepResult> {
    const first = random.int(rows);
    const chosen = ids.slice(first, first + 1 + random.int(2));
    let last: number | null = null;
    const done = await attempt(() =>
      store.transact(async (transaction) => {
        if (last !== null) failedWriters.add(last);
        writers += 1;
        const writer = writers;
        last = writer;
        await transaction.lock(chosen.map(rowKey), { hot: true });
        const values = await transaction.getMany(chosen.map(rowKey));
        return chosen.map((id, index): Row => {
          const old = parseRow(id, values[index] ?? null);
          const row = { id, group: random.int(groups.length), version: old.version + 1, writer };
          const value = Buffer.from(JSON.stringify(row));
          transaction.put(rowKey(id), value);
          transaction.delete(indexKey(id, old.group));
          transaction.put(indexKey(id, row.group), value);
          return row;
        });
      }),
    );
    if (done.type === "committed" && done.commitTs !== null) {
      for (const row of done.value) committed.push({ ...row, at: done.commitTs });
    } else if (done.type === "aborted" && last !== null) failedWriters.add(last);
    return { operation: "update", outcome: done.type === "aborted" ? done.reason : done.type };
  }

  async function readRows(reader: Reader): Promise<Row[]> {
    const keys = ids.flatMap((id) => [rowKey(id), ...groups.map((group) => indexKey(id, group))]);
    const values = await reader.getMany(keys);
    return ids.map((id) => {
      const [value = null, ...entries] = values.splice(0, 1 + groups.length);
      const row = parseRow(id, value);
      const found = entries.map(textOf);
      if (found.some((entry, group) => entry !== (group === row.group ? textOf(value) : null))) {
        const what = `row ${textOf(value)} with the index entries [${found.join(" | ")}]`;
        problem(`indexed-rows: the snapshot at ${reader.startTs} has ${what}`);
      }
      return row;
    });
  }

  async function audit({ target: store }: Client<Store>): Promise<StepResult> {
    const read = await attemptRead(store, readRows);
    if (read.type === "refused") return { operation: "audit", outcome: read.reason };
    for (const row of read.value) seen.push({ ...row, at: read.at });
    return { operation: "audit", outcome: "seen" };
  }

  function findWrongRead({ at, id, version, writer }: RowAt): string[] {
    const what = `indexed-rows: the snapshot at ${at} has version ${version} of row ${id}`;
    if (failedWriters.has(writer)) return [`${what}, whose transaction failed`];
    const wrong = committed.find((one) => {
      if (one.id !== id) return false;
      if (one.version === version && one.writer !== writer) return true;
      return one.at <= at ? one.version > version : one.version <= version;
    });
    return wrong ? [`${what}, despite the commit of version ${wrong.version} at ${wrong.at}`] : [];
  }

  return {
    name: "indexed-rows",
    setUp: async () => undefined,
    step: (client, isQuiet) =>
      !isQuiet && client.env.random.int(10) < updatesOfTen ? update(client) : audit(client),
    check: async (client) => {
      await audit(client);
      return seen.flatMap(findWrongRead);
    },
  };
}

function parseRow(id: number, value: Uint8Array | null): Row {
  const text = textOf(value);
  return text === null ? { id, group: 0, version: 0, writer: 0 } : (JSON.parse(text) as Row);
}

function textOf(value: Uint8Array | null): string | null {
  return value && Buffer.from(value).toString();
}
