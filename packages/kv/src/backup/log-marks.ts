// A mark in PD for each log, which moves before the log's checkpoint does. If it is behind the log, the
// cluster was put back in time, as from disk snapshots, and the log has commits that the cluster lacks.

import type { Env } from "@sampan/env";
import { Backoffer } from "../client/routing/backoffer.ts";
import type { Leader } from "../client/routing/placement.ts";
import { logMarksFolder as folder } from "../core/backup-progress.ts";
import type { Timestamp } from "../core/index.ts";
import type { ClusterAccess } from "./cluster-access.ts";

const keyOf = (id: bigint): Buffer => Buffer.from(`${folder}/${id}`);

export interface LogMark {
  readonly destination: string;
  /** Identifies the process that writes the log. */
  readonly run: bigint;
  readonly checkpoint: Timestamp;
}

export class LogMarks {
  readonly #env: Env;
  readonly #access: ClusterAccess;

  constructor(env: Env, access: ClusterAccess) {
    this.#env = env;
    this.#access = access;
  }

  async get(id: bigint): Promise<LogMark | null> {
    const { kvs } = await this.#call(({ etcd }, signal) =>
      etcd.Range({ key: keyOf(id) }, { signal }),
    );
    return kvs[0] === undefined ? null : decode(kvs[0].value);
  }

  async put(id: bigint, { checkpoint, run, destination }: LogMark): Promise<void> {
    const value = Buffer.from(`${checkpoint} ${run} ${destination}`);
    await this.#call(({ etcd }, signal) => etcd.Put({ key: keyOf(id), value }, { signal }));
  }

  delete(id: bigint): Promise<void> {
    return this.#deleteKey(keyOf(id));
  }

  async deleteAll(destination: string): Promise<void> {
    const range = { key: Buffer.from(`${folder}/`), rangeEnd: Buffer.from(`${folder}0`) };
    const { kvs } = await this.#call(({ etcd }, signal) => etcd.Range(range, { signal }));
    for (const { key, value } of kvs) {
      if (decode(value)?.destination === destination) await this.#deleteKey(key);
    }
  }

  async #deleteKey(key: Uint8Array): Promise<void> {
    await this.#call(({ etcd }, signal) => etcd.DeleteRange({ key }, { signal }));
  }

  #call<Response>(
    call: (leader: Leader, signal: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    const { placement, retryTimeoutMs } = this.#access;
    return placement.reach(new Backoffer(this.#env, { forMs: retryTimeoutMs }), call);
  }
}

function decode(value: Uint8Array): LogMark | null {
  const [, checkpoint = "", run = "", destination] =
    /^(\d+) (\d+) (.*)$/s.exec(Buffer.from(value).toString()) ?? [];
  return destination === undefined
    ? null
    : { checkpoint: BigInt(checkpoint), run: BigInt(run), destination };
}
