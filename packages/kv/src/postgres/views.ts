// Reads at a timestamp. A view holds no connection, and point reads of all views share round trips.

import { type Clock, errorCode, IoError } from "@sampan/env";
import type { StoredView } from "../txn/open-transaction.ts";
import {
  type Entry,
  type Key,
  keyBytesMax,
  type Range,
  type ScanOptions,
  StoreError,
  type Timestamp,
} from "../txn/txn.ts";
import { Batcher } from "./batcher.ts";
import type { Database } from "./database.ts";
import { bytesArrayLiteral, bytesLiteral } from "./literals.ts";

export type ViewAt = (readTs: Timestamp) => StoredView;

interface PointReads {
  readonly keys: readonly Key[];
  readonly readTs: Timestamp;
}

interface Found {
  readonly is_retained: boolean;
  readonly value: Uint8Array | null;
}

const batchKeysMax = 1_000;
const afterAllKeys = Buffer.alloc(keyBytesMax + 1, 0xff);

export function createViews(clock: Clock, database: Database): ViewAt {
  const pointReads = new Batcher<PointReads, Found[]>(clock, database, {
    batchesInFlightMax: 2,
    weightMax: batchKeysMax,
    async send(requests) {
      const keys = bytesArrayLiteral(requests.flatMap((request) => request.keys));
      const timestamps = requests.flatMap((request) => request.keys.map(() => request.readTs));
      const rows = await database.query<Found>(
        `SELECT * FROM ${database.schema}.get(${keys}, '{${timestamps.join(",")}}')`,
      );
      return requests.map((request) => rows.splice(0, request.keys.length));
    },
  });

  async function getMany(keys: readonly Key[], readTs: Timestamp): Promise<(Uint8Array | null)[]> {
    if (keys.length === 0) return [];
    const rows = await pointReads.add({ keys, readTs }, keys.length);
    if (rows[0]?.is_retained !== true) throw collected(readTs);
    return rows.map(({ value }) => value);
  }

  async function scan(range: Range, options: ScanOptions, readTs: Timestamp): Promise<Entry[]> {
    const bounds = `${bytesLiteral(range.start)}, ${bytesLiteral(range.end ?? afterAllKeys)}`;
    const how = `${options.limit}, ${options.reverse === true}, ${options.keysOnly === true}`;
    try {
      return await database.query<Entry>(
        `SELECT * FROM ${database.schema}.scan(${readTs}, ${bounds}, ${how})`,
      );
    } catch (error) {
      const isCollected = error instanceof IoError && errorCode(error.cause) === "72000";
      throw isCollected ? collected(readTs) : error;
    }
  }

  return (readTs) => ({
    readTs,
    get: async (key) => (await getMany([key], readTs))[0] ?? null,
    getMany: (keys) => getMany(keys, readTs),
    scan: (range, options) => scan(range, options, readTs),
  });
}

export function collected(readTs: Timestamp): StoreError {
  return new StoreError(
    "snapshot-too-old",
    `cannot read at timestamp ${readTs}: its versions may have been garbage collected`,
  );
}
