// Sends reads. The point reads and short scans that are waiting share one message, which can also
// choose the timestamp of a snapshot. Such a message takes no lock, so its reply may have any size.

import { type Clock, errorCode, IoError } from "@sampan/env";
import {
  type CountedKeys,
  type CountOptions,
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
import { collectedState, logicalBits } from "./schema-sql.ts";

export type ShortRead =
  | { readonly keys: readonly Key[] }
  /** Its limit is at most `shortScanMax`. */
  | { readonly range: Range; readonly options: ScanOptions };

/** The result of a short read. Only the list for its kind has items. */
export interface Answer {
  /** Null if no timestamp was given and the store's clock is too old to supply one. */
  readonly readTs: Timestamp | null;
  readonly values: (Uint8Array | null)[];
  readonly entries: Entry[];
}

export interface Reads {
  /** Without a timestamp, it reads the latest state. */
  short(read: ShortRead, readTs: Timestamp | null): Promise<Answer>;
  /** These two may take long, so each has a message of its own. */
  scan(readTs: Timestamp, range: Range, options: ScanOptions): Promise<Entry[]>;
  count(readTs: Timestamp, range: Range, options: CountOptions): Promise<CountedKeys>;
}

interface Request {
  readonly read: ShortRead;
  readonly readTs: Timestamp | null;
}

type Row =
  | { readonly latest_ts: string; readonly is_recent: boolean }
  | { readonly is_retained: boolean; readonly value: Uint8Array | null }
  | ({ readonly request: number } & Entry);

export const shortScanMax = 256;
const batchKeysMax = 1_000;
/** A scan counts as this many keys of a batch. */
const scanWeight = 16;
/** Well below the minute by which versions outlive a snapshot. Moving the clock costs a log flush. */
const clockLagMsMax = 10_000;
const latestTs = "current_setting('sampan.latest_ts')::bigint";
const noBytes = new Uint8Array(0);
const afterAllKeys = Buffer.alloc(keyBytesMax + 1, 0xff);

export function createReads(clock: Clock, database: Database): Reads {
  const { schema } = database;
  // A standby may lack commits below the timestamp, which came from the primary. `now_ts` fails there.
  const refuseStandby = `SELECT ${schema}.now_ts() WHERE pg_is_in_recovery()`;
  // Unlike `now_ts`, it never moves the clock, which would lock out the writers during the reads.
  const chooseLatest = `SELECT ${schema}.wall_ms() - (ts >> ${logicalBits}) <= ${clockLagMsMax} AS is_recent,
    set_config('sampan.latest_ts', greatest(ts, (SELECT ts FROM ${schema}.issued))::text, true) AS latest_ts
    FROM ${schema}.clock`;
  const select = <Result>(statements: readonly string[]) =>
    database.query<Result>([refuseStandby, ...statements].join(";"));

  function statementsFor(requests: readonly Request[]): string[] {
    const keys: Key[] = [];
    const timestamps: string[] = [];
    const scans: string[] = [];
    for (const [index, { read, readTs }] of requests.entries()) {
      if ("range" in read) {
        scans.push(`(${index}, ${readTs ?? latestTs}, ${scanArguments(read.range, read.options)})`);
        continue;
      }
      const timestamp = String(readTs);
      for (const key of read.keys) {
        keys.push(key);
        timestamps.push(timestamp);
      }
    }
    const needsLatest = requests.some(({ readTs }) => readTs === null);
    const statements = needsLatest ? [chooseLatest] : [];
    if (keys.length > 0) {
      const given = `'{${timestamps.join(",")}}'::bigint[]`;
      const all = needsLatest ? `array_replace(${given}, NULL, ${latestTs})` : given;
      statements.push(`SELECT * FROM ${schema}.get(${bytesArrayLiteral(keys)}, ${all})`);
    }
    if (scans.length > 0) {
      statements.push(`SELECT r.request, s.* FROM (VALUES ${scans.join(",")}) r(request, ts, a, b, c, d, e),
        LATERAL ${schema}.scan(r.ts, r.a, r.b, r.c, r.d, r.e) s`);
    }
    return statements;
  }

  /** A result is null if the versions at the request's timestamp may have been collected. */
  async function send(requests: readonly Request[]): Promise<(Answer | null)[]> {
    try {
      return answersOf(requests, await select<Row>(statementsFor(requests)));
    } catch (error) {
      if (!isCollected(error)) throw error;
      if (requests.length === 1) return [null];
      // One scan has failed the whole message.
      return (await Promise.all(requests.map((request) => send([request])))).flat();
    }
  }

  const batcher = new Batcher<Request, Answer | null>(clock, database, {
    batchesInFlightMax: 3,
    weightMax: batchKeysMax,
    send,
  });

  async function callAlone<Result>(name: string, readTs: Timestamp, rest: string) {
    try {
      return await select<Result>([`SELECT * FROM ${schema}.${name}(${readTs}, ${rest})`]);
    } catch (error) {
      throw isCollected(error) ? collected(readTs) : error;
    }
  }

  return {
    async short(read, readTs) {
      const weight = "range" in read ? scanWeight : read.keys.length;
      const answer = await batcher.add({ read, readTs }, weight);
      if (answer !== null) return answer;
      if (readTs !== null) throw collected(readTs);
      // The clock was so old that a collection has just passed it.
      return { readTs: null, values: [], entries: [] };
    },
    scan: (readTs, range, options) => callAlone("scan", readTs, scanArguments(range, options)),
    async count(readTs, range, { skip, limit, keyPart, valueStart }) {
      const rest = [
        bounds(range),
        skip,
        limit,
        bytesLiteral(keyPart?.bytes ?? noBytes),
        Math.min(keyPart?.from ?? 0, keyBytesMax),
        bytesLiteral(valueStart ?? noBytes),
      ].join(", ");
      // The first row has the total, and the others have the keys.
      const [first, ...page] = await callAlone<{ total: string; key: Key }>(
        "count_keys",
        readTs,
        rest,
      );
      return { total: Number(first?.total), keys: page.map(({ key }) => key) };
    },
  };
}

function answersOf(requests: readonly Request[], rows: readonly Row[]): (Answer | null)[] {
  let latest: Timestamp | null = null;
  const found: Extract<Row, { is_retained: boolean }>[] = [];
  const entries = requests.map((): Entry[] => []);
  for (const row of rows) {
    if ("is_retained" in row) found.push(row);
    else if ("request" in row) entries[row.request]?.push({ key: row.key, value: row.value });
    else if (row.is_recent) latest = BigInt(row.latest_ts);
  }
  let next = 0;
  return requests.map(({ read, readTs }, index) => {
    const own = "keys" in read ? found.slice(next, next + read.keys.length) : [];
    next += own.length;
    if (own[0]?.is_retained === false) return null;
    const values = own.map(({ value }) => value);
    return { readTs: readTs ?? latest, values, entries: entries[index] ?? [] };
  });
}

function bounds({ start, end }: Range): string {
  return `${bytesLiteral(start)}, ${bytesLiteral(end ?? afterAllKeys)}`;
}

function scanArguments(range: Range, options: ScanOptions): string {
  const { limit, reverse = false, keysOnly = false } = options;
  return `${bounds(range)}, ${limit}, ${reverse}, ${keysOnly}`;
}

function isCollected(error: unknown): boolean {
  return error instanceof IoError && errorCode(error.cause) === collectedState;
}

export function collected(readTs: Timestamp): StoreError {
  return new StoreError(
    "snapshot-too-old",
    `cannot read at timestamp ${readTs}: its versions may have been garbage collected`,
  );
}
