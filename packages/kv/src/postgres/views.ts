// Reads at a timestamp. A view holds no connection, and point reads of all views share round trips.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { withLists } from "../txn/lists-by-scan.ts";
import type { ListedView } from "../txn/open-snapshot.ts";
import {
  type Entry,
  type Key,
  keyBytesMax,
  type Range,
  StoreError,
  type Timestamp,
} from "../txn/txn.ts";
import { Batcher } from "./batcher.ts";
import type { Database } from "./database.ts";
import { bytesArrayLiteral, bytesLiteral } from "./literals.ts";
import { collectedState } from "./schema-sql.ts";

export type ViewAt = (readTs: Timestamp) => ListedView;

interface PointReads {
  readonly keys: readonly Key[];
  readonly readTs: Timestamp;
}

interface Found {
  readonly is_retained: boolean;
  readonly value: Uint8Array | null;
}

const batchKeysMax = 1_000;
const noBytes = new Uint8Array(0);
const afterAllKeys = Buffer.alloc(keyBytesMax + 1, 0xff);

export function createViews(clock: Clock, database: Database): ViewAt {
  // A standby may lack commits below the timestamp, which came from the primary. `now_ts` fails there.
  const refuseStandby = `SELECT ${database.schema}.now_ts() WHERE pg_is_in_recovery()`;
  const select = <Row>(invocation: string) =>
    database.query<Row>(`${refuseStandby}; SELECT * FROM ${database.schema}.${invocation}`);
  const pointReads = new Batcher<PointReads, Found[]>(clock, database, {
    batchesInFlightMax: 2,
    weightMax: batchKeysMax,
    async send(requests) {
      const keys = bytesArrayLiteral(requests.flatMap((request) => request.keys));
      const timestamps = requests.flatMap((request) => request.keys.map(() => request.readTs));
      const rows = await select<Found>(`get(${keys}, '{${timestamps.join(",")}}')`);
      return requests.map((request) => rows.splice(0, request.keys.length));
    },
  });

  async function getMany(keys: readonly Key[], readTs: Timestamp): Promise<(Uint8Array | null)[]> {
    if (keys.length === 0) return [];
    const rows = await pointReads.add({ keys, readTs }, keys.length);
    if (rows[0]?.is_retained !== true) throw collected(readTs);
    return rows.map(({ value }) => value);
  }

  async function readRange<Row>(
    name: string,
    readTs: Timestamp,
    range: Range,
    rest: readonly (string | number | boolean)[],
  ): Promise<Row[]> {
    const bounds = [range.start, range.end ?? afterAllKeys].map(bytesLiteral);
    const values = [readTs, ...bounds, ...rest].join(", ");
    try {
      return await select<Row>(`${name}(${values})`);
    } catch (error) {
      const isCollected = error instanceof IoError && errorCode(error.cause) === collectedState;
      throw isCollected ? collected(readTs) : error;
    }
  }

  return (readTs) => ({
    ...withLists({
      readTs,
      get: async (key) => (await getMany([key], readTs))[0] ?? null,
      getMany: (keys) => getMany(keys, readTs),
      scan: (range, { limit, reverse = false, keysOnly = false }) =>
        readRange<Entry>("scan", readTs, range, [limit, reverse, keysOnly]),
    }),
    async count(range, { skip, limit, keyPart, valueStart }) {
      // The first row has the total, and the others have the keys.
      const [first, ...page] = await readRange<{ total: string; key: Key }>(
        "count_keys",
        readTs,
        range,
        [
          skip,
          limit,
          bytesLiteral(keyPart?.bytes ?? noBytes),
          Math.min(keyPart?.from ?? 0, keyBytesMax),
          bytesLiteral(valueStart ?? noBytes),
        ],
      );
      return { total: Number(first?.total), keys: page.map(({ key }) => key) };
    },
  });
}

export function collected(readTs: Timestamp): StoreError {
  return new StoreError(
    "snapshot-too-old",
    `cannot read at timestamp ${readTs}: its versions may have been garbage collected`,
  );
}
