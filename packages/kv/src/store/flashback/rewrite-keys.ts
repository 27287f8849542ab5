// Writes the old state of a region's keys, one page at a time. It reads without latches, because the
// flashback state excludes all other writers, and a second attempt writes the same records.

import { err, IoError, ok, type Result } from "@sampan/env";
import {
  dataRange,
  decodeVersionKey,
  flashback,
  type Key,
  type Modify,
  putValue,
  type Timestamp,
} from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { RecordReader } from "../transactional/record-reader.ts";
import { walkRows } from "../transactional/row-walk.ts";
import { malformed } from "../transactional/stored-rows.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";

type Request = RequestOf<"flashbackToVersion">;
type Failure = Draft<ResponseOf<"flashbackToVersion">>;

const keysPerPage = 256;
/** A larger value is written alone. */
const batchBytesMax = 1024 * 1024;

/** Returns an error if GC may have removed what the keys held at the version. */
export function checkVersion({ safePoint }: TxnScheduler, version: Timestamp): Failure | null {
  if (version >= safePoint.value) return null;
  return {
    error: `cannot flash back to ${version}: it is below the GC safe point, ${safePoint.value}`,
  };
}

/** Starts at `from`, or at the region's start if that is empty. Returns the next page's, or null. */
export async function rewritePage(
  scheduler: TxnScheduler,
  request: Request,
  from: Key,
): Promise<Result<Key | null, Failure>> {
  const { engine, locks, regions } = scheduler;
  const region = regions.range(request.context, "transactional", from);
  if (!("start" in region)) return err({ regionError: region });
  const batch = new Batch(scheduler, request);
  const start = from.length === 0 ? region.start : from;
  const keys = await changedKeys(scheduler, { ...region, start }, request.version);
  const reader = new RecordReader(engine, locks);
  const decide = () => keys.map((key) => ({ key, result: flashback(reader, key, request) }));
  let decided = decide();
  for (let fetches = reader.takeFetches(); fetches !== null; fetches = reader.takeFetches()) {
    await fetches;
    decided = decide();
  }
  for (const { key, result } of decided) {
    if (!result.ok) {
      const later = `key ${Buffer.from(key).toString("hex")} changed at ${result.error.commitTs}`;
      return err({ error: `cannot flash back at ${request.commitTs}: ${later}` });
    }
    if (result.value === null) continue;
    const { record, valueKey } = result.value;
    const failure =
      (valueKey === null ? null : await batch.copyValue(key, valueKey)) ??
      (await batch.add(record));
    if (failure !== null) return err(failure);
  }
  const failure = await batch.write();
  if (failure !== null) return err(failure);
  const last = keys[keysPerPage - 1];
  return ok(last === undefined ? null : Buffer.concat([last, Buffer.of(0)]));
}

/** Returns the first keys of the range that have a record after `version`. */
async function changedKeys(
  { engine, env }: TxnScheduler,
  { start, end }: KeyRange,
  version: Timestamp,
): Promise<Key[]> {
  const keys: Buffer[] = [];
  const range = { ...dataRange(start, end), reverse: false, snapshot: null, keysOnly: true };
  await walkRows({ engine, clock: env.clock }, { ...range, family: "write" }, (row) => {
    const record = decodeVersionKey(row.key);
    if (!record.ok) throw malformed(row.key);
    const { key, timestamp } = record.value;
    if (timestamp > version && keys.at(-1)?.equals(key) !== true) keys.push(Buffer.from(key));
    return keys.length < keysPerPage;
  });
  return keys;
}

/** Collects changes, and writes them in order whenever it is full. Create it before the reads. */
class Batch {
  readonly #scheduler: TxnScheduler;
  readonly #request: Request;
  readonly #othersLead: () => Failure["regionError"] | null;
  #modifies: Modify[] = [];
  #bytes = 0;

  constructor(scheduler: TxnScheduler, request: Request) {
    this.#scheduler = scheduler;
    this.#request = request;
    this.#othersLead = scheduler.regions.watch(request.context);
  }

  async copyValue(key: Key, valueKey: Buffer): Promise<Failure | null> {
    const value = await this.#scheduler.engine.get("default", valueKey, null);
    if (value !== null) return this.add(putValue(key, this.#request.startTs, value));
    // GC, or the removal of this peer, may have deleted the value since its record was read.
    const failure = await this.write();
    if (failure !== null) return failure;
    throw new IoError("corrupt", `the value ${valueKey.toString("hex")} is missing`);
  }

  async add(modify: Modify): Promise<Failure | null> {
    const bytes = modify.key.length + (modify.type === "put" ? modify.value.length : 0);
    const failure = this.#bytes + bytes > batchBytesMax ? await this.write() : null;
    this.#modifies.push(modify);
    this.#bytes += bytes;
    return failure;
  }

  /** Fails, even if the batch is empty, unless the reads so far were of complete data. */
  async write(): Promise<Failure | null> {
    const { context, version } = this.#request;
    const modifies = this.#modifies;
    this.#modifies = [];
    this.#bytes = 0;
    const lost = this.#othersLead();
    if (lost !== null) return { regionError: lost };
    const collected = checkVersion(this.#scheduler, version);
    if (collected !== null) return collected;
    const hasValues = modifies.length > 0;
    const written = await this.#scheduler.write({ context, keys: [], hasValues }, () => ({
      modifies,
    }));
    return written.ok ? null : { regionError: written.error };
  }
}
