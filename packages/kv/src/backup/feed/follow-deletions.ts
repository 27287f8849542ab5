// Adds the range deletions that stores have recorded in PD to the cluster's change feed.
//
// A store may resolve a timestamp without the commits that a deletion has removed. The deletion's record was
// in PD before that, so the timestamp is passed on only once the records that were pending then are done.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { Backoffer } from "../../client/routing/backoffer.ts";
import { earliest, latest, type Timestamp, timestampMax } from "../../core/index.ts";
import type { RangeDeletion } from "../../proto/feedpb.ts";
import {
  DeletionRecords,
  pendingMsMax,
  type RecordName,
} from "../../store/feed/deletion-records.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import { type ClusterEvent, changeOf, followCluster } from "./follow-cluster.ts";

export type HistoryEvent =
  | Exclude<ClusterEvent, { type: "resolved" }>
  /** If it is awaited, a store delays a deletion until the consumer reports this checkpoint. */
  | { readonly type: "resolved"; readonly timestamp: Timestamp; readonly isAwaited: boolean }
  /** The commits of these keys up to `timestamp` were removed, at some time between that and `doneAt`. */
  | ({ readonly type: "deletion"; readonly doneAt: Timestamp } & Pick<
      RangeDeletion,
      "startKey" | "endKey" | "timestamp"
    >)
  /** The feed lacks commits that reads at these timestamps saw. Both ends are included. */
  | { readonly type: "gap"; readonly from: Timestamp; readonly to: Timestamp };

export function deletionRecordsOf(
  env: Env,
  { placement, retryTimeoutMs }: ClusterAccess,
  outer?: AbortSignal,
): DeletionRecords {
  return new DeletionRecords({
    txn(request) {
      const backoffer = new Backoffer(env, {
        forMs: retryTimeoutMs,
        ...(outer && { signal: outer }),
      });
      return placement.reach(backoffer, ({ etcd }, signal) => etcd.Txn(request, { signal }));
    },
  });
}

/** Like `followCluster`, but a recorded range deletion is an event and does not end the feed. */
export async function* followWithDeletions(
  env: Env,
  access: ClusterAccess,
  checkpoint: Timestamp,
  signal: AbortSignal,
): AsyncGenerator<HistoryEvent> {
  const reader = new DeletionReader(env, access, checkpoint, signal);
  for await (const event of followCluster(
    env,
    access,
    { checkpoint, readsDeletions: true },
    signal,
  )) {
    if (event.type !== "resolved") {
      yield event;
      continue;
    }
    try {
      yield* reader.resolve(event.timestamp);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("cannot read the range deletions; retrying", { why: errorMessage(error) });
    }
    if (reader.end !== null) return yield reader.end;
  }
}

class DeletionReader {
  readonly #env: Env;
  readonly #access: ClusterAccess;
  readonly #records: DeletionRecords;
  /** The last timestamp that was passed on. */
  #resolvedTs: Timestamp;
  /** The next one, and the pending records that it waits for. */
  #held: { timestamp: Timestamp; pending: ReadonlySet<Timestamp>; sinceMs: number } | null = null;
  /** The records that were read, and were done after `#resolvedTs`. */
  readonly #read = new Set<Timestamp>();
  /** What came after this timestamp is unknown. */
  #endTs = timestampMax;
  /** The deletion that ends the feed was over by this timestamp. */
  #restartTs = 0n;
  #servedTs: Timestamp;

  constructor(env: Env, access: ClusterAccess, checkpoint: Timestamp, signal: AbortSignal) {
    this.#env = env;
    this.#access = access;
    this.#records = deletionRecordsOf(env, access, signal);
    this.#resolvedTs = checkpoint;
    this.#servedTs = checkpoint;
  }

  get end(): HistoryEvent | null {
    return this.#resolvedTs < this.#endTs
      ? null
      : { type: "collected", safePoint: this.#restartTs, isBypass: true };
  }

  /** Takes a timestamp that the stores have resolved. */
  async *resolve(timestamp: Timestamp): AsyncGenerator<HistoryEvent> {
    const { done, pending, wantedTs } = await this.#records.list(this.#resolvedTs);
    for (const name of done) {
      if (this.#read.has(name.timestamp)) continue;
      yield* this.#eventsOf(await this.#records.read(name), name.timestamp);
      this.#read.add(name.timestamp);
    }
    const resolvedTs = earliest(await this.#release(timestamp, pending), this.#endTs);
    if (resolvedTs <= this.#resolvedTs) return;
    this.#resolvedTs = resolvedTs;
    for (const doneAt of this.#read) if (doneAt <= resolvedTs) this.#read.delete(doneAt);
    const isAwaited = this.#servedTs < wantedTs;
    if (isAwaited) this.#servedTs = resolvedTs;
    yield { type: "resolved", timestamp: resolvedTs, isAwaited };
  }

  /** Returns the latest timestamp that waits for no record, or 0. */
  async #release(timestamp: Timestamp, pending: readonly RecordName[]): Promise<Timestamp> {
    const nowMs = this.#env.clock.monotonic();
    const held = this.#held;
    const awaited = pending.filter((name) => held?.pending.has(name.timestamp));
    if (held === null || awaited.length === 0) {
      this.#held = {
        timestamp,
        pending: new Set(pending.map((name) => name.timestamp)),
        sinceMs: nowMs,
      };
      return pending.length === 0 ? timestamp : (held?.timestamp ?? 0n);
    }
    if (nowMs - held.sinceMs < pendingMsMax) return 0n;
    // Their stores have failed, so the outcomes stay unknown.
    for (const name of awaited) {
      const record = await this.#records.read(name);
      if (record !== null)
        await this.#records.finish(name, record, await this.#access.txn.timestamps.next());
    }
    return 0n;
  }

  *#eventsOf(record: RangeDeletion | null, doneAt: Timestamp): Generator<HistoryEvent> {
    if (!record?.isCertain) {
      this.#endTs = earliest(this.#endTs, record?.timestamp ?? 0n);
      this.#restartTs = latest(this.#restartTs, doneAt);
    }
    if (record === null) return;
    const { aboveTs, endKey, isCertain, lostFromTs, lostToTs, saved, startKey, timestamp } = record;
    if (saved.length > 0) yield { type: "changes", changes: saved.map(changeOf) };
    const next = this.#resolvedTs + 1n;
    if (next <= latest(aboveTs, lostToTs)) {
      const from = next <= aboveTs ? next : latest(next, lostFromTs);
      if (from <= timestamp) yield { type: "gap", from, to: timestamp };
    }
    if (isCertain) yield { type: "deletion", startKey, endKey, timestamp, doneAt };
  }
}
