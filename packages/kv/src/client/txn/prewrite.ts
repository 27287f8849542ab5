// The first phase of a commit, which locks each key with its new value. With 1PC or async commit it
// is the only phase that the caller waits for.

import { type Env, errorCode } from "@sampan/env";
import { latest, physicalMs, type Timestamp } from "../../core/index.ts";
import { PrewriteRequestPessimisticAction as PessimisticAction } from "../../proto/kvrpcpb.ts";
import type { Backoffer } from "../routing/backoffer.ts";
import { forBatches, type RegionBatch } from "../routing/by-region.ts";
import type { RequestOf, ResponseOf } from "../routing/commands.ts";
import type { CommitDeps, CommitMutation, CommitPlan } from "./commit-plan.ts";
import { failureOf, locksOf } from "./key-errors.ts";
import { undetermined } from "./transaction-error.ts";

/**
 * Limits for async commit. Listing more keys in the primary lock costs more than a second phase.
 */
const asyncKeysMax = 256;
const asyncKeyBytesMax = 4_096;
const batchKeysMax = 5_120;
/** Below the maximum size of a Raft entry (8 MiB). */
const batchBytesMax = 5 * 2 ** 20;
/**
 * After the lock TTL, others may roll the transaction back. The TTL grows with the transaction's
 * size, to about 20 seconds for the largest.
 */
const lockTtlMsMin = 3_000;
const lockBytesPerMs = 4_000;

type PrewriteResponse = ResponseOf<"prewrite">;

export class Prewrite {
  readonly #env: Env;
  readonly #deps: CommitDeps;
  readonly #plan: CommitPlan;
  readonly #keys: readonly Uint8Array[];
  /** True for async commit: the transaction is committed once all its locks exist. */
  readonly #isAsync: boolean;
  readonly #ttlMs: number;
  /** True if a request asked for one-phase commit. */
  #hasTriedOnePhase = false;
  /** True if a batch was rejected, so the transaction can never commit. */
  #isRefused = false;
  #hasLocks = false;
  #outcomeUnknown = false;

  constructor(env: Env, deps: CommitDeps, plan: CommitPlan) {
    this.#env = env;
    this.#deps = deps;
    this.#plan = plan;
    this.#keys = plan.mutations.map(({ key }) => key);
    const keyBytes = this.#keys.reduce((sum, { length }) => sum + length, 0);
    const bytes = plan.mutations.reduce((sum, { value }) => sum + value.length, keyBytes);
    this.#ttlMs = lockTtlMsMin + bytes / lockBytesPerMs;
    this.#isAsync = this.#keys.length <= asyncKeysMax && keyBytes <= asyncKeyBytesMax;
  }

  /** The keys that may have locks. */
  get lockedKeys(): readonly Uint8Array[] {
    return this.#hasLocks ? this.#keys : [];
  }

  /** True if a request whose response was lost could have committed the transaction. */
  get mayHaveCommitted(): boolean {
    return this.#outcomeUnknown && (this.#isAsync || this.#hasTriedOnePhase);
  }

  /**
   * Returns the commit timestamp of a 1PC or async commit, or null if the primary must be
   * committed.
   */
  async run(backoffer: Backoffer): Promise<Timestamp | null> {
    // A fresh min_commit_ts orders this commit after every one acknowledged before
    // (linearizability).
    const now = await this.#deps.timestamps.next();
    const startedMs = this.#env.clock.monotonic();
    const wanted = {
      items: this.#plan.mutations,
      keyOf: ({ key }: CommitMutation) => key,
      bytesOf: ({ key, value }: CommitMutation) => key.length + value.length,
      countMax: batchKeysMax,
      bytesMax: batchBytesMax,
    };
    let answers: PrewriteResponse[];
    try {
      answers = await forBatches(this.#deps.commands.scope, wanted, backoffer, (batch) =>
        this.#lockBatch(batch, { now, startedMs }, backoffer),
      );
    } catch (error) {
      this.#outcomeUnknown = backoffer.outcomeUnknown;
      this.#hasLocks ||= backoffer.outcomeUnknown;
      throw this.mayHaveCommitted && !this.#isRefused ? undetermined(error) : error;
    }
    const onePhase = answers.find(({ onePcCommitTs }) => onePcCommitTs !== 0n);
    if (onePhase !== undefined) return onePhase.onePcCommitTs;
    const bounds = answers.map(({ minCommitTs }) => minCommitTs);
    if (!this.#isAsync || bounds.includes(0n)) return null;
    return latest(0n, ...bounds);
  }

  async #lockBatch(
    { region, items }: RegionBatch<CommitMutation>,
    times: { readonly now: Timestamp; readonly startedMs: number },
    backoffer: Backoffer,
  ): Promise<PrewriteResponse | null> {
    const { cluster, space } = this.#deps.commands.scope;
    for (;;) {
      const command = { type: "prewrite", value: this.#request(items, times) } as const;
      const answer = await cluster.command(space, region, command, backoffer);
      if (answer === null) return null;
      if (answer.errors.length === 0) {
        this.#hasLocks ||= answer.onePcCommitTs === 0n;
        return answer;
      }
      try {
        const locks = locksOf(answer.errors);
        if (locks === null) throw failureOf(answer.errors);
        await this.#deps.locks.resolveForWrite(locks, backoffer);
      } catch (error) {
        // GC may have removed the commit record of an earlier attempt whose response was lost.
        this.#isRefused ||= errorCode(error) !== "too-old";
        throw error;
      }
    }
  }

  #request(
    items: readonly CommitMutation[],
    { now, startedMs }: { readonly now: Timestamp; readonly startedMs: number },
  ): RequestOf<"prewrite"> {
    const { startTs, primary, forUpdateTs, maxCommitTs, mutations } = this.#plan;
    const isPrimary = (key: Uint8Array) => Buffer.compare(key, primary) === 0;
    const namesAll = this.#isAsync && items.some(({ key }) => isPrimary(key));
    const tryOnePc = items.length === mutations.length;
    this.#hasTriedOnePhase ||= tryOnePc;
    const ageMs = physicalMs(now) - physicalMs(startTs) + this.#env.clock.monotonic() - startedMs;
    return {
      mutations: items,
      primaryLock: primary,
      startVersion: startTs,
      // The TTL is measured from the transaction's start.
      lockTtl: BigInt(Math.ceil(Math.max(ageMs, 0) + this.#ttlMs)),
      txnSize: BigInt(items.length),
      forUpdateTs,
      pessimisticActions:
        forUpdateTs === 0n ? [] : items.map(() => PessimisticAction.doPessimisticCheck),
      forUpdateTsConstraints: items.flatMap(({ key }, index) => {
        const expectedForUpdateTs = this.#plan.constraintOf?.(key) ?? null;
        return expectedForUpdateTs === null ? [] : [{ index, expectedForUpdateTs }];
      }),
      minCommitTs: latest(now, forUpdateTs + 1n),
      maxCommitTs,
      useAsyncCommit: this.#isAsync,
      secondaries: namesAll ? this.#keys.filter((key) => !isPrimary(key)) : [],
      tryOnePc,
    };
  }
}
