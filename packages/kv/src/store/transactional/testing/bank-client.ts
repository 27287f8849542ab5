// A client that transfers money between accounts with every kind of transaction in the protocol,
// and resolves locks as client-go does. It may crash at any request, and any request may be
// redelivered late.

import type { Env } from "@sampan/env";
import { composeTimestamp, latest, type Timestamp } from "../../../core/timestamp.ts";
import type { Draft } from "../../../proto/codec.ts";
import { type KeyError, type LockInfo, Op } from "../../../proto/kvrpcpb.ts";
import type { CommandName, RequestOf, ResponseOf } from "../../commands.ts";
import type { PlacementDriver } from "../../placement.ts";
import type { Caller } from "./command-caller.ts";

const ttlMs = 40n;
const lateMsMax = 120;

export class Died extends Error {}

/** A stand-in for PD that issues timestamps. */
export function createOracle(env: Env): PlacementDriver & { now(): Timestamp } {
  let last = 0n;
  const now = (): Timestamp => {
    const time = composeTimestamp(env.clock.now(), 0);
    last = time > last ? time : last + 1n;
    return last;
  };
  return {
    now,
    clusterId: 1n,
    timestamp: async () => now(),
    allocateIds: async () => [],
    safePoint: async () => 0n,
    unfinishedRestore: async () => null,
    report: async () => undefined,
  };
}

export interface BankDeps {
  readonly env: Env;
  readonly call: Caller;
  readonly now: () => Timestamp;
  /** The client crashes at one in this many requests. With 0, it never does. */
  readonly requestsPerDeath: number;
}

export class BankClient {
  readonly #deps: BankDeps;

  constructor(deps: BankDeps) {
    this.#deps = deps;
  }

  /** Returns the balances of the accounts at `version`, in order. */
  async readAll(accounts: readonly Buffer[], version: Timestamp): Promise<number[]> {
    const passed = new Set<Timestamp>();
    const seen = new Set<Timestamp>();
    for (;;) {
      const context = { resolvedLocks: [...passed], committedLocks: [...seen] };
      const { pairs } =
        this.#deps.env.random.int(2) === 0
          ? await this.send("scan", { context, version, limit: 100 })
          : await this.send("batchGet", { context, version, keys: accounts });
      const locks = pairs.flatMap(({ error }) => (error?.locked ? [error.locked] : []));
      if (locks.length === 0) {
        const balances = new Map(
          pairs.map(({ key, value }) => [textOf(key), Number(textOf(value))]),
        );
        return accounts.map((key) => balances.get(textOf(key)) ?? 0);
      }
      for (const lock of locks) {
        const fate = await this.#settle(lock, version);
        if (fate === "pushed") passed.add(lock.lockVersion);
        if (typeof fate === "bigint") (fate <= version ? seen : passed).add(lock.lockVersion);
      }
    }
  }

  /** Transfers one coin. Returns the commit_ts, or null if it failed or the outcome is unknown. */
  async transfer(from: Buffer, to: Buffer): Promise<Timestamp | null> {
    const { env, now } = this.#deps;
    const startVersion = now();
    const isPessimistic = env.random.int(2) === 0;
    const keys = [from, to];
    const forUpdateTs = isPessimistic ? await this.#lock(keys, startVersion) : 0n;
    if (forUpdateTs === null) return null;
    const balances = await this.readAll(keys, isPessimistic ? forUpdateTs : startVersion);
    const mutations = keys.map((key, index) => {
      const value = Buffer.from(`${(balances[index] ?? 0) + (index === 0 ? -1 : 1)}`);
      return { op: Op.put, key, value };
    });
    const request = {
      startVersion,
      forUpdateTs,
      pessimisticActions: isPessimistic ? [1, 1] : [],
      primaryLock: from,
      lockTtl: ttlMs + (BigInt(env.clock.now()) - (startVersion >> 18n)),
      minCommitTs: startVersion + 1n,
    };
    const kind = env.random.int(3);
    if (kind === 0) {
      const whole = {
        ...request,
        mutations,
        tryOnePc: true,
        useAsyncCommit: true,
        secondaries: [to],
      };
      return this.#finish(keys, startVersion, [await this.send("prewrite", whole)]);
    }
    const answers: ResponseOf<"prewrite">[] = [];
    for (const [index, mutation] of mutations.entries()) {
      const secondaries = index === 0 ? [to] : [];
      const useAsyncCommit = kind === 1;
      const part = { ...request, mutations: [mutation], useAsyncCommit, secondaries };
      answers.push(await this.send("prewrite", part));
    }
    return this.#finish(keys, startVersion, answers);
  }

  async #finish(
    keys: readonly Buffer[],
    startVersion: Timestamp,
    answers: readonly ResponseOf<"prewrite">[],
  ): Promise<Timestamp | null> {
    const errors = answers.flatMap((answer) => answer.errors);
    if (errors.length > 0) {
      await this.send("batchRollback", { startVersion, keys });
      for (const { locked } of errors) if (locked !== null) await this.#settle(locked, 0n);
      return null;
    }
    const onePhase = answers[0]?.onePcCommitTs ?? 0n;
    if (onePhase !== 0n) return onePhase;
    const bounds = answers.map(({ minCommitTs }) => minCommitTs);
    let commitVersion = bounds.includes(0n)
      ? 0n
      : bounds.reduce((newest, bound) => latest(newest, bound));
    const isCommitted = commitVersion !== 0n;
    for (const key of keys) {
      for (;;) {
        if (commitVersion === 0n) commitVersion = this.#deps.now();
        const { error } = await this.send("commit", { startVersion, commitVersion, keys: [key] });
        if (error === null) break;
        if (isCommitted || key !== keys[0]) throw new Error(`lost a commit: ${wordsOf(error)}`);
        if (error.commitTsExpired === null) return null;
        commitVersion = 0n;
      }
    }
    return commitVersion;
  }

  /** Locks the keys one at a time, so that deadlocks occur. Returns null if the client gives up. */
  async #lock(keys: readonly Buffer[], startVersion: Timestamp): Promise<Timestamp | null> {
    let forUpdateTs = startVersion;
    for (const key of keys) {
      for (;;) {
        const { errors } = await this.send("pessimisticLock", {
          mutations: [{ op: Op.pessimisticLock, key }],
          primaryLock: keys[0],
          startVersion,
          forUpdateTs,
          minCommitTs: forUpdateTs + 1n,
          lockTtl: 10n * ttlMs,
          waitTimeout: 100n,
        });
        const [error] = errors;
        if (error === undefined) break;
        if (error.conflict !== null) forUpdateTs = this.#deps.now();
        else if (error.locked !== null) await this.#settle(error.locked, 0n);
        else {
          await this.send("pessimisticRollback", { startVersion, forUpdateTs, keys });
          return null;
        }
      }
    }
    return forUpdateTs;
  }

  /** Returns the commit_ts, `pushed` if the reader may ignore the lock, or `again` to retry. */
  async #settle(lock: LockInfo, callerStartTs: Timestamp): Promise<Timestamp | "pushed" | "again"> {
    const { env, now } = this.#deps;
    let forceSyncCommit = false;
    for (;;) {
      const currentTs = now();
      const isOver = (lock.lockVersion >> 18n) + lock.lockTtl < currentTs >> 18n;
      const status = await this.send("checkTxnStatus", {
        primaryKey: lock.primaryLock,
        lockTs: lock.lockVersion,
        callerStartTs,
        currentTs,
        rollbackIfNotExist: isOver,
        forceSyncCommit,
        resolvingPessimisticLock: lock.lockType === Op.pessimisticLock,
        verifyIsPrimary: true,
      });
      if (status.error !== null) {
        await env.clock.sleep(5);
        return "again";
      }
      if (status.commitVersion !== 0n) {
        if (env.random.int(2) === 0) await this.#resolve([lock.key], lock, status.commitVersion);
        return status.commitVersion;
      }
      const primary = status.lockInfo;
      if (primary === null) {
        await this.#resolve([lock.key], lock, 0n);
        return "again";
      }
      const isAlive = (primary.lockVersion >> 18n) + primary.lockTtl >= currentTs >> 18n;
      if (!primary.useAsyncCommit || forceSyncCommit || isAlive) {
        if (status.action === 3) return "pushed";
        await env.clock.sleep(5);
        return "again";
      }
      const commitTs = await this.#asyncFate(primary);
      if (commitTs === null) forceSyncCommit = true;
      else {
        await this.#resolve([...primary.secondaries, lock.primaryLock], lock, commitTs);
        return "again";
      }
    }
  }

  /** Returns null if some lock is not an async-commit lock. */
  async #asyncFate(primary: LockInfo): Promise<Timestamp | null> {
    const { lockVersion: startVersion, secondaries: keys } = primary;
    const { locks, commitTs } = await this.send("checkSecondaryLocks", { startVersion, keys });
    if (locks.length < keys.length) return commitTs;
    if (locks.some((lock) => !lock.useAsyncCommit)) return null;
    const bounds = [primary, ...locks].map(({ minCommitTs }) => minCommitTs);
    return bounds.reduce((newest, bound) => latest(newest, bound));
  }

  async #resolve(
    keys: readonly Uint8Array[],
    { lockVersion: startVersion, lockType }: LockInfo,
    commitVersion: Timestamp,
  ): Promise<void> {
    if (lockType === Op.pessimisticLock && commitVersion === 0n) {
      const forUpdateTs = 2n ** 64n - 1n;
      await this.send("pessimisticRollback", { startVersion, forUpdateTs, keys });
      return;
    }
    const { error } = await this.send("resolveLock", { startVersion, commitVersion, keys });
    if (error !== null) throw new Error(`a lock has another fate: ${wordsOf(error)}`);
  }

  async send<Name extends CommandName>(
    name: Name,
    request: Draft<RequestOf<Name>>,
  ): Promise<ResponseOf<Name>> {
    const { env, call, requestsPerDeath } = this.#deps;
    if (env.random.int(6) === 0) {
      const lateMs = env.random.int(lateMsMax);
      env.clock.timer(lateMs, () => {
        // The duplicate's response is discarded.
        call(name, request).catch(() => undefined);
      });
    }
    const isLast = requestsPerDeath > 0 && env.random.int(requestsPerDeath) === 0;
    const answer = call(name, request);
    if (isLast) {
      answer.catch(() => undefined);
      throw new Died();
    }
    return answer;
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

function wordsOf(error: KeyError): string {
  return error.retryable || error.abort || "locked";
}
