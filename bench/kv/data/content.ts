// The rows of the benchmark, their checksum, and a checked workload that runs beside it.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import type { KvClient } from "@sampan/kv/client";

/** The number of rows, and the sum of their CRC-32s. */
export interface Checksum {
  rows: number;
  sum: number;
}

export interface DataSize {
  readonly bytes: number;
  readonly rowBytes: number;
}

const loaders = 4;
const transactionBytes = 512 * 1024;
const transactionRowsMax = 500;
const counterCount = 64;
const incrementPauseMs = 50;

const rowKey = (row: number): string => `table/row/${`${row}`.padStart(10, "0")}`;
const keyBytes = rowKey(0).length;

function addRow(checksum: Checksum, key: Uint8Array | string, value: Uint8Array): void {
  checksum.rows += 1;
  checksum.sum = (checksum.sum + crc32(value, crc32(key))) % 2 ** 52;
}

/** Writes ascending keys, so that one region takes all the load. Half of each row is random. */
export async function loadRows(client: KvClient, { bytes, rowBytes }: DataSize): Promise<Checksum> {
  const total = Math.floor(bytes / rowBytes);
  const batchRows = Math.min(transactionRowsMax, Math.ceil(transactionBytes / rowBytes));
  const half = rowBytes >> 1;
  const checksum = { rows: 0, sum: 0 };
  const load = async (): Promise<void> => {
    while (checksum.rows < total) {
      const transaction = await client.begin();
      const noise = randomBytes(batchRows * half);
      for (let at = 0; at < batchRows && checksum.rows < total; at++) {
        const key = rowKey(checksum.rows);
        const value = Buffer.allocUnsafe(rowBytes - keyBytes).fill("x");
        noise.copy(value, 0, at * half, (at + 1) * half);
        transaction.put(key, value);
        addRow(checksum, key, value);
      }
      await transaction.commit();
    }
  };
  await Promise.all(Array.from({ length: loaders }, load));
  return checksum;
}

/** Reads everything, and returns the checksum of the rows and the total of the counters. */
export async function readAll(
  client: KvClient,
  rows: number,
): Promise<Checksum & { counted: number }> {
  const found = { rows: 0, sum: 0, counted: 0 };
  const transaction = await client.begin();
  const startOf = (part: number) => rowKey(Math.ceil((part * rows) / loaders));
  const read = async (part: number): Promise<void> => {
    const range = { start: startOf(part), end: part + 1 < loaders ? startOf(part + 1) : "~" };
    for await (const { key, value } of transaction.scan(range, { pageEntries: 1024 })) {
      if (key.length === keyBytes) addRow(found, key, value);
      else found.counted += Number(`${value}`);
    }
  };
  await Promise.all(Array.from({ length: loaders }, (_, part) => read(part)));
  return found;
}

/** Increments counters that lie all over the rows. Each read must return the last value written. */
export class Counters {
  total = 0;
  readonly #client: KvClient;
  readonly #rows: number;

  constructor(client: KvClient, rows: number) {
    this.#client = client;
    this.#rows = rows;
  }

  /** Runs until the work has ended. Returns the transactions' times in ascending order. */
  async during(work: Promise<unknown>): Promise<number[]> {
    const times: number[] = [];
    let isOver = false;
    const increment = async (): Promise<void> => {
      for (; !isOver; this.total++) {
        const row = Math.floor(((this.total % counterCount) * this.#rows) / counterCount);
        const key = `${rowKey(row)}/counter`;
        const count = Math.floor(this.total / counterCount);
        const startMs = performance.now();
        const transaction = await this.#client.begin();
        assert.equal(`${(await transaction.get(key)) ?? 0}`, `${count}`, key);
        transaction.put(key, `${count + 1}`);
        await transaction.commit();
        times.push(performance.now() - startMs);
        await sleep(incrementPauseMs);
      }
    };
    const end = (): void => {
      isOver = true;
    };
    await Promise.all([increment(), work.finally(end)]);
    return times.sort((a, b) => a - b);
  }
}
