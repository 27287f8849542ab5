// Commits a transaction with two-phase commit, async commit, pipelined flushes or, within one region,
// one-phase commit. The client may be killed between any two requests.

import { errorMessage } from "@sampan/env";
import { physicalMs, type Timestamp } from "@sampan/kv/core";
import { type Draft, kvrpcpb } from "@sampan/kv/proto";
import { Unanswered } from "../wire.ts";
import type { Cluster } from "./cluster.ts";
import { type LockResolver, larger } from "./lock-resolver.ts";

export interface Mutation {
  readonly op: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface Write {
  readonly startTs: Timestamp;
  /** 0 for an optimistic transaction. */
  readonly forUpdateTs: Timestamp;
  /** The keys with pessimistic locks. The first is the primary. */
  readonly held: readonly Uint8Array[];
  readonly mutations: readonly Mutation[];
  /**
   * No prewrite is sent after this monotonic time, because a rollback record may have been
   * collected.
   */
  readonly untilMs: number;
}

export type Committed =
  | { readonly type: "committed"; readonly commitTs: Timestamp }
  /** Nothing was written. */
  | { readonly type: "conflict" }
  | { readonly type: "undetermined" };

export interface CommitterOptions {
  /** The TTL of the locks, counted from the prewrite. */
  readonly ttlMs: number;
  /** Returns true if a pessimistic transaction writes the key without a lock or a conflict check. */
  isGuarded(key: Uint8Array): boolean;
  /** Reports an invariant violation. */
  problem(text: string): void;
}

const ways = ["two phases", "asynchronous", "one phase"] as const;
/** One optimistic transaction in this many is pipelined. */
const commitsPerPipelined = 8;
const commitsPerHeartbeat = 4;
const rollbacksPerCleanup = 4;
const { Op, PrewriteRequestPessimisticAction: Action } = kvrpcpb;
const triesMax = 6;

type Answer = kvrpcpb.PrewriteResponse;

interface Prewrite {
  readonly request: Draft<kvrpcpb.PrewriteRequest>;
  readonly way: (typeof ways)[number] | "pipelined";
  readonly write: Write;
  /** True if a request that can commit the transaction by itself has an unknown outcome. */
  isOpen: boolean;
}

export class Committer {
  readonly #cluster: Cluster;
  readonly #locks: LockResolver;
  readonly #options: CommitterOptions;

  constructor(cluster: Cluster, locks: LockResolver, options: CommitterOptions) {
    this.#cluster = cluster;
    this.#locks = locks;
    this.#options = options;
  }

  async commit(write: Write): Promise<Committed> {
    const prewrite = await this.#plan(write);
    if (prewrite.way === "pipelined") return this.#commitPipelined(prewrite);
    const answers = await this.#lockAll(write.mutations, (context, part) =>
      this.#prewrite(prewrite, context, part),
    );
    if (answers === null) {
      if (prewrite.isOpen) return { type: "undetermined" };
      if (prewrite.way !== "two phases" && !(await this.#preventCommit(write))) {
        return { type: "undetermined" };
      }
      await this.rollBack(write);
      return { type: "conflict" };
    }
    const onePhase = answers[0]?.onePcCommitTs ?? 0n;
    if (onePhase !== 0n) return { type: "committed", commitTs: onePhase };
    const isComputed = answers.every(({ minCommitTs }) => minCommitTs !== 0n);
    if (prewrite.way === "two phases" || !isComputed) return this.#commitPrimary(prewrite);
    const commitTs = answers.reduce((newest, each) => larger(newest, each.minCommitTs), 0n);
    const keys = write.mutations.map(({ key }) => key);
    this.#commitInBackground(write.startTs, commitTs, keys);
    return { type: "committed", commitTs };
  }

  /**
   * A late duplicate of a rejected prewrite can still complete an async or one-phase commit. Returns true
   * if a key was not prewritten, and now never can be.
   */
  async #preventCommit({ startTs: startVersion, mutations }: Write): Promise<boolean> {
    const cluster = this.#cluster;
    const check = async () => {
      const answers = await cluster.spread(
        mutations.map(({ key }) => key),
        (key) => key,
        (context, keys) =>
          cluster.tikv.KvCheckSecondaryLocks({ context, startVersion, keys: [...keys] }),
      );
      const isMissing = answers.some(
        ({ commitTs, locks }) => commitTs === 0n && locks.length === 0,
      );
      // GC may have removed the commit record.
      return isMissing && (await cluster.safePoint()) <= startVersion;
    };
    return check().catch(cluster.ifUnanswered(false));
  }

  /** If the store does not respond, other clients resolve the locks. */
  async rollBack({ startTs: startVersion, forUpdateTs, held, mutations }: Write): Promise<void> {
    const { env, tikv } = this.#cluster;
    const written = mutations.map(({ key }) => key);
    const send = async () => {
      await this.#cluster.spread(
        held,
        (key) => key,
        (context, keys) =>
          tikv.KVPessimisticRollback({ context, startVersion, forUpdateTs, keys: [...keys] }),
      );
      const [key] = written;
      if (key !== undefined && env.random.int(rollbacksPerCleanup) === 0) {
        await this.#cluster.inRegion(key, false, (context) =>
          tikv.KvCleanup({ context, key, startVersion }),
        );
      }
      await this.#cluster.spread(
        written,
        (key) => key,
        (context, keys) => tikv.KvBatchRollback({ context, startVersion, keys: [...keys] }),
      );
    };
    await send().catch(this.#cluster.ifUnanswered(null));
  }

  async #plan(write: Write): Promise<Prewrite> {
    const { random } = this.#cluster.env;
    const { startTs, forUpdateTs, held, mutations } = write;
    const now = await this.#cluster.timestamp();
    const primary = held[0] ?? mutations[random.int(mutations.length)]?.key ?? noKey;
    const request = {
      startVersion: startTs,
      forUpdateTs,
      primaryLock: primary,
      lockTtl: BigInt(Math.max(0, physicalMs(now) - physicalMs(startTs)) + this.#options.ttlMs),
      txnSize: BigInt(mutations.length),
      minCommitTs: now + 1n,
    };
    const isPipelined = forUpdateTs === 0n && random.int(commitsPerPipelined) === 0;
    const way = isPipelined ? "pipelined" : (ways[random.int(ways.length)] ?? "two phases");
    return { request, way, write, isOpen: false };
  }

  /** Returns null after a conflict, or if silence or other transactions' locks outlast the retries. */
  #lockAll<Response extends Pick<Answer, "errors" | "regionError">>(
    mutations: readonly Mutation[],
    send: (context: Draft<kvrpcpb.Context>, part: readonly Mutation[]) => Promise<Response>,
  ): Promise<readonly Response[] | null> {
    const lock = async () => {
      for (let tries = 0; tries < triesMax; tries += 1) {
        const answers = await this.#cluster.spread(mutations, ({ key }) => key, send);
        const errors = answers.flatMap((answer) => answer.errors);
        if (errors.length === 0) return answers;
        for (const { locked } of errors) {
          if (locked === null) return null;
          await this.#locks.resolve(locked, 0n);
        }
      }
      return null;
    };
    return lock().catch(this.#cluster.ifUnanswered(null));
  }

  /** The first flush deletes the keys that the second one puts, so a late duplicate of it would show. */
  async #commitPipelined(prewrite: Prewrite): Promise<Committed> {
    const { request, write } = prewrite;
    const flush = (generation: bigint, mutations: readonly Mutation[]) =>
      this.#lockAll(mutations, (context, part) =>
        this.#cluster.tikv.KvFlush({
          context,
          generation,
          mutations: [...part],
          primaryKey: request.primaryLock ?? noKey,
          startTs: write.startTs,
          minCommitTs: request.minCommitTs ?? 0n,
          lockTtl: request.lockTtl ?? 0n,
        }),
      );
    const deletes = write.mutations
      .filter(({ op }) => op === Op.put)
      .map(({ key }) => ({ op: Op.del, key, value: noKey }));
    const answers = (await flush(1n, deletes)) && (await flush(2n, write.mutations));
    if (answers !== null) return this.#commitPrimary(prewrite);
    await this.rollBack(write);
    return { type: "conflict" };
  }

  async #prewrite(
    prewrite: Prewrite,
    context: Draft<kvrpcpb.Context>,
    part: readonly Mutation[],
  ): Promise<Answer> {
    const { request, way, write } = prewrite;
    if (this.#cluster.env.clock.monotonic() > write.untilMs)
      throw new Unanswered("the prewrite deadline has passed");
    const primary = Buffer.from(request.primaryLock ?? noKey);
    const actionOf = ({ key }: Mutation) => {
      if (write.held.some((held) => Buffer.compare(held, key) === 0))
        return Action.doPessimisticCheck;
      return this.#options.isGuarded(key) ? Action.skipPessimisticCheck : Action.doConstraintCheck;
    };
    const secondaries = write.mutations.map(({ key }) => key).filter((key) => !primary.equals(key));
    const isPrimary = part.some(({ key }) => primary.equals(key));
    const canCommit = way !== "two phases";
    try {
      const answer = await this.#cluster.tikv.KvPrewrite({
        ...request,
        context,
        mutations: [...part],
        pessimisticActions: write.forUpdateTs === 0n ? [] : part.map(actionOf),
        useAsyncCommit: canCommit,
        tryOnePc: way === "one phase" && part.length === write.mutations.length,
        secondaries: canCommit && isPrimary ? secondaries : [],
      });
      // Not every client reads this field, so a cluster must not rely on it.
      const isUnknown = answer.regionError?.undeterminedResult != null;
      if (isUnknown && !this.#cluster.isReplicated) prewrite.isOpen ||= canCommit;
      return answer;
    } catch (error) {
      prewrite.isOpen ||= canCommit;
      throw error;
    }
  }

  async #commitPrimary({ request, write }: Prewrite): Promise<Committed> {
    const { startTs, mutations } = write;
    const primary = request.primaryLock ?? noKey;
    const rest = mutations
      .map(({ key }) => key)
      .filter((key) => Buffer.compare(key, primary) !== 0);
    const { env, tikv } = this.#cluster;
    if (env.random.int(commitsPerHeartbeat) === 0) {
      const adviseLockTtl = (request.lockTtl ?? 0n) + BigInt(this.#options.ttlMs);
      await this.#cluster.once(primary, (context) =>
        tikv.KvTxnHeartBeat({
          context,
          primaryLock: primary,
          startVersion: startTs,
          adviseLockTtl,
        }),
      );
    }
    for (;;) {
      const commitTs = await this.#cluster.timestamp();
      const error = await this.#commitKeys(startTs, commitTs, [primary]).catch(
        this.#cluster.ifUnanswered("unanswered" as const),
      );
      if (error === "unanswered") return { type: "undetermined" };
      if (error === null) {
        this.#commitInBackground(startTs, commitTs, rest);
        return { type: "committed", commitTs };
      }
      if (error.commitTsExpired !== null) continue;
      await this.rollBack(write);
      return { type: "conflict" };
    }
  }

  /** No caller awaits this work, so an error is reported as a problem. */
  #commitInBackground(startTs: Timestamp, commitTs: Timestamp, keys: readonly Uint8Array[]): void {
    this.#commitRest(startTs, commitTs, keys).catch((error: unknown) => {
      this.#options.problem(
        `the commit of ${startTs} at ${commitTs} failed: ${errorMessage(error)}`,
      );
    });
  }

  /**
   * Commits the remaining keys. The transaction is committed, so none of them may be rolled back.
   */
  async #commitRest(
    startTs: Timestamp,
    commitTs: Timestamp,
    keys: readonly Uint8Array[],
  ): Promise<void> {
    const error = await this.#commitKeys(startTs, commitTs, keys).catch(
      this.#cluster.ifUnanswered(null),
    );
    if (error === null) return;
    // Another client may have resolved the locks so long ago that the commit records were
    // collected.
    const safePoint = await this.#cluster.safePoint().catch(this.#cluster.ifUnanswered(0n));
    if (commitTs <= safePoint) return;
    this.#options.problem(
      `the commit of ${startTs} at ${commitTs} was rejected: ${error.retryable}`,
    );
  }

  /** Returns the first key error, or null if all keys were committed. */
  async #commitKeys(
    startVersion: Timestamp,
    commitVersion: Timestamp,
    keys: readonly Uint8Array[],
  ): Promise<kvrpcpb.KeyError | null> {
    const answers = await this.#cluster.spread(
      keys,
      (key) => key,
      (context, part) =>
        this.#cluster.tikv.KvCommit({ context, startVersion, commitVersion, keys: [...part] }),
    );
    return answers.find(({ error }) => error !== null)?.error ?? null;
  }
}

const noKey = Buffer.alloc(0);
