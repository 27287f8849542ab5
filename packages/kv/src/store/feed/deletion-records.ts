// The records of range deletions in PD's etcd keys, which stores write and continuous backups read.
//
//   pending/TS-BYTES   a store is about to delete a range; TS is from before that
//   done/TS-BYTES      it has finished; TS is from after that
//   done/TS-0          the records up to TS were pruned, so a log that lacks them must end
//   wanted             the checkpoint for which a store is waiting

import { IoError } from "@sampan/env";
import {
  decodeProgress,
  deletionsPrefix,
  type ProgressRecord,
  progressPrefix,
} from "../../core/backup-progress.ts";
import { earliest, physicalMs, type Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  CompareResult,
  CompareTarget,
  type KeyValue,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/etcdserverpb.ts";
import { RangeDeletion } from "../../proto/feedpb.ts";

/** A backup gives up on a record that is pending for this long. */
export const pendingMsMax = 30_000;

const pendingPrefix = `${deletionsPrefix}pending/`;
const donePrefix = `${deletionsPrefix}done/`;
const wantedKey = Buffer.from(`${deletionsPrefix}wanted`);

interface Etcd {
  txn(request: Draft<TxnRequest>): Promise<TxnResponse>;
}

type Operation = NonNullable<Draft<TxnRequest>["success"]>[number];

export interface RecordName {
  readonly key: Uint8Array;
  readonly timestamp: Timestamp;
  /** The size of the record. */
  readonly bytes: number;
}

export interface RecordList {
  readonly pending: readonly RecordName[];
  /** The oldest is first. */
  readonly done: readonly RecordName[];
  readonly wantedTs: Timestamp;
}

/** Every request may be repeated. Methods fail with an `IoError`. */
export class DeletionRecords {
  readonly #etcd: Etcd;

  constructor(etcd: Etcd) {
    this.#etcd = etcd;
  }

  /** Returns the continuous backups for which garbage collection still waits. */
  async backups(now: Timestamp): Promise<ProgressRecord[]> {
    const [kvs = []] = await this.#request({ type: "range", value: folder(progressPrefix) });
    return kvs
      .flatMap(({ value }) => decodeProgress(value) ?? [])
      .filter(({ checkpoint, holdMs }) => physicalMs(now) - physicalMs(checkpoint) <= holdMs);
  }

  /** Reads one state of PD, and leaves out the deletions that were done by the timestamp. */
  async list(above: Timestamp): Promise<RecordList> {
    const { key } = nameOf(donePrefix, above + 1n, 0);
    const [pending = [], done = [], wanted = []] = await this.#request(
      { type: "range", value: { ...folder(pendingPrefix), keysOnly: true } },
      { type: "range", value: { ...folder(donePrefix), key, keysOnly: true } },
      { type: "range", value: { key: wantedKey } },
    );
    const [digits = 0] = /^\d+$/.exec(`${Buffer.from(wanted[0]?.value ?? [])}`) ?? [];
    return {
      pending: pending.flatMap(parseName),
      done: done.flatMap(parseName),
      wantedTs: BigInt(digits),
    };
  }

  /** Returns null if the record is gone or unreadable. */
  async read({ key, bytes }: RecordName): Promise<RangeDeletion | null> {
    if (bytes === 0) return null;
    const [[found] = []] = await this.#request({ type: "range", value: { key } });
    const record = found && RangeDeletion.decode(Buffer.from(found.value));
    return record?.ok ? record.value : null;
  }

  /** Asks the running backups to store their checkpoints as soon as they have reached the timestamp. */
  async want(timestamp: Timestamp): Promise<void> {
    await this.#request({
      type: "put",
      value: { key: wantedKey, value: Buffer.from(`${timestamp}`) },
    });
  }

  async begin(record: RangeDeletion): Promise<RecordName> {
    const value = RangeDeletion.encode(record);
    const name = nameOf(pendingPrefix, record.timestamp, value.length);
    await this.#request({ type: "put", value: { key: name.key, value } });
    return name;
  }

  async withdraw({ key }: RecordName): Promise<void> {
    await this.#request({ type: "deleteRange", value: { key } });
  }

  /** Replaces a pending record. If both its store and a backup do so, only the first has an effect. */
  async finish({ key }: RecordName, record: RangeDeletion, now: Timestamp): Promise<void> {
    const value = RangeDeletion.encode(record);
    await this.#etcd.txn({
      compare: [{ key, target: CompareTarget.version, result: CompareResult.greater, version: 0n }],
      success: [
        { type: "deleteRange", value: { key } },
        { type: "put", value: { key: nameOf(donePrefix, now, value.length).key, value } },
      ],
    });
  }

  /** Deletes the records that every backup has. */
  async prune(now: Timestamp): Promise<void> {
    const { done } = await this.list(0n);
    if (done.every(({ bytes }) => bytes === 0)) return;
    const stored = (await this.backups(now))
      .map(({ checkpoint }) => checkpoint)
      .reduce(earliest, now);
    const last = done.findLast(({ timestamp }) => timestamp <= stored);
    if (last === undefined || last.bytes === 0) return;
    const { key } = nameOf(donePrefix, last.timestamp, 0);
    await this.#request(
      { type: "deleteRange", value: { key: Buffer.from(donePrefix), rangeEnd: key } },
      { type: "deleteRange", value: { key: last.key } },
      { type: "put", value: { key } },
    );
  }

  async #request(...success: Operation[]): Promise<(readonly KeyValue[])[]> {
    const { responses } = await this.#etcd.txn({ success });
    if (responses.length !== success.length)
      throw new IoError("unavailable", "PD's response is incomplete");
    return responses.map((response) => (response?.type === "range" ? response.value.kvs : []));
  }
}

function folder(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(prefix.replace(/\/$/, "0")) };
}

function nameOf(prefix: string, timestamp: Timestamp, bytes: number): RecordName {
  return {
    key: Buffer.from(`${prefix}${`${timestamp}`.padStart(20, "0")}-${bytes}`),
    timestamp,
    bytes,
  };
}

function parseName({ key }: KeyValue): RecordName[] {
  const [, timestamp, bytes] = /\/(\d{20})-(\d+)$/.exec(`${Buffer.from(key)}`) ?? [];
  return timestamp === undefined
    ? []
    : [{ key, timestamp: BigInt(timestamp), bytes: Number(bytes) }];
}
