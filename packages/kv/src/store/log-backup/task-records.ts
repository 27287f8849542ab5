// What the stores read and write in PD's etcd about one task. Every request is conditional on the task's
// revision, so nothing is carried over to a later task of the same name.

import { IoError } from "@sampan/env";
import {
  encodeTimestamp,
  type Key,
  latest,
  type StoreId,
  type Timestamp,
} from "../../core/index.ts";
import { StreamBackupError } from "../../proto/brpb.ts";
import type { Draft } from "../../proto/codec.ts";
import { CompareTarget, type KeyValue, type RequestOp } from "../../proto/etcdserverpb.ts";
import type { PlacementEtcd } from "../placement.ts";
import { type ChainFile, metadataName, parseMetadataName } from "./log-chain.ts";
import { brPrefix, keysUnder } from "./task-keys.ts";

export interface Progress {
  /** Every commit up to here is in a chain that ends in `heads`, or in a checkpoint in storage. */
  readonly flushedTs: Timestamp;
  /** The latest checkpoint that a store has written to storage. */
  readonly publishedTs: Timestamp;
  /** A store's latest file comes last. */
  readonly heads: readonly ChainFile[];
}

export interface Joined {
  /** User keys. An empty end is the end of all keys. */
  readonly ranges: readonly { readonly start: Key; readonly end: Key }[];
  /**
   * A timestamp from after the task was created. TiDB identifies a task by its name, so a checkpoint up
   * to this one may be that of an earlier task.
   */
  readonly createdTs: Timestamp;
}

type Operation = Draft<RequestOp>;

const ownPrefix = "/sampan/log-backup/";

export class TaskRecords {
  readonly name: string;
  readonly #etcd: PlacementEtcd;
  readonly #task: KeyValue;
  readonly #storeId: StoreId;
  readonly #folder: string;
  readonly #errorKey: string;

  constructor(etcd: PlacementEtcd, task: KeyValue, storeId: StoreId) {
    this.name = Buffer.from(task.key).toString().slice(`${brPrefix}info/`.length);
    this.#etcd = etcd;
    this.#task = task;
    this.#storeId = storeId;
    this.#folder = `${ownPrefix}${task.modRevision}/`;
    this.#errorKey = `${brPrefix}last-error/${this.name}/${storeId}`;
  }

  /** The first store to join records `nowTs`, and deletes what the stores kept for earlier tasks. */
  async join(nowTs: Timestamp): Promise<Joined> {
    const created = `${this.#folder}created`;
    const [all, own] = [keysUnder(ownPrefix), keysUnder(this.#folder)];
    const isAbsent = { key: Buffer.from(created), target: CompareTarget.version, version: 0n };
    const success: Operation[] = [
      { type: "deleteRange", value: { key: all.key, rangeEnd: own.key } },
      { type: "deleteRange", value: { key: own.rangeEnd, rangeEnd: all.rangeEnd } },
      put(created, encodeTimestamp(nowTs)),
    ];
    await this.#request([{ type: "txn", value: { compare: [isAbsent], success } }]);
    const folder = `${brPrefix}ranges/${this.name}/`;
    const [times, ranges = []] = await this.#request([get(created), list(folder)]);
    const startAt = Buffer.byteLength(folder);
    return {
      createdTs: latestOf(times),
      ranges: ranges.map(({ key, value }) => ({ start: key.subarray(startAt), end: value })),
    };
  }

  /** The timestamps are zero until there is a checkpoint. */
  async progress(): Promise<Progress> {
    const [created, central, published, heads = []] = await this.#request([
      get(`${this.#folder}created`),
      get(`${brPrefix}checkpoint/${this.name}/central_global`),
      list(`${brPrefix}storage-checkpoint/${this.name}/`),
      list(`${this.#folder}heads/`),
    ]);
    const [centralTs, publishedTs] = [latestOf(central), latestOf(published)];
    return {
      flushedTs: latest(publishedTs, centralTs > latestOf(created) ? centralTs : 0n),
      publishedTs,
      heads: heads.flatMap(({ value }) => parseMetadataName(Buffer.from(value).toString()) ?? []),
    };
  }

  /** Each head has its own key, so that a delayed request cannot replace a later one. */
  async putHead(head: ChainFile): Promise<void> {
    const folder = `${this.#folder}heads/${this.#storeId}/`;
    const key = folder + `${head.sequence}`.padStart(16, "0");
    await this.#request([
      { type: "deleteRange", value: { key: Buffer.from(folder), rangeEnd: Buffer.from(key) } },
      put(key, Buffer.from(metadataName(head))),
    ]);
  }

  /** `br log status` shows the latest of these. */
  async putPublished(checkpointTs: Timestamp): Promise<void> {
    const key = `${brPrefix}storage-checkpoint/${this.name}/${this.#storeId}`;
    await this.#request([put(key, encodeTimestamp(checkpointTs))]);
  }

  /** BR shows a task that is paused and has an error as failed. */
  async putError(
    error: IoError,
    how: { readonly atMs: number; readonly pauses: boolean },
  ): Promise<void> {
    const record = StreamBackupError.encode({
      happenAt: BigInt(Math.floor(how.atMs)),
      errorCode: `KV:LogBackup:${error.code}`,
      errorMessage: error.message,
      storeId: BigInt(this.#storeId),
    });
    const pause = how.pauses ? [put(`${brPrefix}pause/${this.name}`, Buffer.alloc(0))] : [];
    await this.#request([put(this.#errorKey, record), ...pause]);
  }

  async clearError(): Promise<void> {
    await this.#request([{ type: "deleteRange", value: { key: Buffer.from(this.#errorKey) } }]);
  }

  /** Returns the keys that each operation has read. Throws `closed` if the task is gone. */
  async #request(success: readonly Operation[]): Promise<(readonly KeyValue[])[]> {
    const { key, modRevision } = this.#task;
    const compare = [{ key, target: CompareTarget.mod, modRevision }];
    const { responses, succeeded } = await this.#etcd.txn({ compare, success });
    if (!succeeded) throw new IoError("closed", "the task has been stopped");
    return responses.map((response) => (response?.type === "range" ? response.value.kvs : []));
  }
}

function get(key: string): Operation {
  return { type: "range", value: { key: Buffer.from(key) } };
}

function list(folder: string): Operation {
  return { type: "range", value: keysUnder(folder) };
}

function put(key: string, value: Uint8Array): Operation {
  return { type: "put", value: { key: Buffer.from(key), value } };
}

function latestOf(keys: readonly KeyValue[] = []): Timestamp {
  const values = keys.map(({ value }) => Buffer.from(value)).filter(({ length }) => length === 8);
  return latest(0n, ...values.map((value) => value.readBigUInt64BE()));
}
