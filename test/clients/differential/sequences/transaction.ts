// The client of one transaction. Each call of `advance` sends its next request.

import { latest, type Timestamp } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import { noBytes, type Sequence, sorted } from "./sequence.ts";

const { Assertion, Op, PrewriteRequestPessimisticAction: Check } = kvrpcpb;

export type Protocol = "two-phase" | "async" | "one-phase" | "pipelined";
type Phase = "locking" | "writing" | "prewritten" | "committed" | "failed";

interface Write extends kvrpcpb.Mutation {
  readonly key: Buffer;
}

const ops = [Op.put, Op.put, Op.put, Op.del, Op.lock, Op.insert];
const farAhead = 2000n << 18n;

export class Transaction {
  readonly startVersion: Timestamp;
  /** The first one is the primary. */
  readonly keys: readonly Buffer[];
  readonly primary: Buffer;
  readonly isPessimistic: boolean;
  protocol: Protocol;
  phase: Phase;
  commitVersion: Timestamp = 0n;
  /** The client sends nothing more. Its locks may remain. */
  isGone = false;
  readonly #sequence: Sequence;
  readonly #writes: Map<Buffer, Write>;
  readonly #checks: ReadonlyMap<Buffer, number>;
  readonly #settings: { readonly lockTtl: bigint; readonly assertionLevel: number };
  readonly #isFair: boolean;
  /** The for_update_ts of each pessimistic lock. */
  readonly #locked = new Map<Buffer, Timestamp>();
  readonly #written = new Set<Buffer>();
  #forUpdateTs: Timestamp;
  #commitBounds: { readonly minCommitTs: Timestamp; readonly maxCommitTs: Timestamp } | undefined;
  #minCommitTs: Timestamp = 0n;
  #generation = 0n;

  constructor(sequence: Sequence, keys: readonly Buffer[], protocol: Protocol) {
    const { chance, pick } = sequence.choices;
    this.#sequence = sequence;
    this.startVersion = sequence.tick();
    this.keys = keys;
    this.primary = keys[0] ?? noBytes;
    this.protocol = protocol;
    this.isPessimistic = protocol !== "pipelined" && chance(0.5);
    this.phase = this.isPessimistic ? "locking" : "writing";
    this.#forUpdateTs = this.isPessimistic ? this.startVersion : 0n;
    this.#settings = { lockTtl: pick([1n, 4n, 3000n, 3000n]), assertionLevel: pick([0, 1, 2]) };
    this.#isFair = chance(0.3);
    const secondaryOps = this.isPessimistic ? ops : [...ops, Op.checkNotExists];
    this.#writes = new Map(
      keys.map((key, at) => [key, this.#newWrite(key, pick(at === 0 ? ops : secondaryOps))]),
    );
    // As in TiDB, a pessimistic transaction may write some keys without locking them.
    const { doConstraintCheck, doPessimisticCheck: locks, skipPessimisticCheck } = Check;
    const checks = [locks, locks, locks, skipPessimisticCheck, doConstraintCheck];
    this.#checks = new Map(keys.map((key, at) => [key, at === 0 ? locks : pick(checks)]));
  }

  /** The keys that get a lock from the prewrite. */
  get lockedKeys(): Buffer[] {
    return this.keys.filter((key) => this.#writes.get(key)?.op !== Op.checkNotExists);
  }

  async advance(): Promise<unknown> {
    const { choices, session } = this.#sequence;
    const { chance, some } = choices;
    const { startVersion, commitVersion } = this;
    const hasLocks = this.#keysToLock().every((key) => this.#locked.has(key));
    if (this.phase === "locking" && hasLocks && chance(0.8)) this.phase = "writing";
    if ((this.phase === "locking" || this.phase === "writing") && chance(0.05))
      this.phase = "failed";
    switch (this.phase) {
      case "locking":
        return chance(0.12) ? this.#unlock() : this.#lock();
      case "writing":
        return this.protocol === "pipelined" ? this.#flush() : this.#prewrite();
      case "prewritten":
        return this.#commit();
      case "committed":
        this.isGone = chance(0.7);
        return session.send("KvCommit", {
          startVersion,
          commitVersion,
          keys: sorted(some(this.lockedKeys)),
        });
      case "failed":
        this.isGone = chance(0.7);
        if (this.isPessimistic && chance(0.3)) return this.#unlock();
        return session.send("KvBatchRollback", { startVersion, keys: sorted(some(this.keys)) });
    }
  }

  #newWrite(key: Buffer, op: number): Write {
    const { chance, pick } = this.#sequence.choices;
    const value = op === Op.put || op === Op.insert ? this.#sequence.value() : noBytes;
    const assertion = chance(0.15) ? pick([Assertion.exist, Assertion.notExist]) : Assertion.none;
    return { op, key, value, assertion };
  }

  #keysToLock(): Buffer[] {
    return this.keys.filter((key) => this.#checks.get(key) === Check.doPessimisticCheck);
  }

  async #lock(): Promise<void> {
    const sequence = this.#sequence;
    const { chance, pick, some } = sequence.choices;
    if (chance(0.7)) this.#forUpdateTs = sequence.tick();
    const keys = sorted(this.#locked.has(this.primary) ? some(this.#keysToLock()) : [this.primary]);
    const returnValues = chance(0.4);
    const lockOnlyIfExists = returnValues && chance(0.25);
    const isForced = this.#isFair && keys.length === 1;
    const { results, notFounds } = await sequence.session.send("KvPessimisticLock", {
      mutations: keys.map((key) => {
        const isInsert = this.#writes.get(key)?.op === Op.insert;
        return {
          op: Op.pessimisticLock,
          key,
          assertion: isInsert ? Assertion.notExist : Assertion.none,
        };
      }),
      primaryLock: this.primary,
      startVersion: this.startVersion,
      forUpdateTs: this.#forUpdateTs,
      minCommitTs: this.#forUpdateTs + 1n,
      lockTtl: this.#settings.lockTtl,
      waitTimeout: pick([-1n, -1n, 1n]),
      isFirstLock: this.#locked.size === 0 && keys.length === 1,
      returnValues,
      checkExistence: chance(0.3),
      lockOnlyIfExists,
      wakeUpMode: Number(isForced),
    });
    if (!sequence.isOk) return;
    const conflictTs = results[0]?.lockedWithConflictTs ?? 0n;
    for (const [at, key] of keys.entries()) {
      const isAbsent = isForced ? !results[0]?.existence : notFounds[at];
      if (conflictTs !== 0n || !(lockOnlyIfExists && isAbsent))
        this.#locked.set(key, latest(conflictTs, this.#forUpdateTs));
    }
    if (conflictTs !== 0n) this.#forUpdateTs = sequence.tick();
  }

  async #unlock(): Promise<void> {
    const keepsPrimary = this.#locked.size > 1 && this.phase === "locking";
    const keys = sorted(this.keys.slice(Number(keepsPrimary)));
    const request = { startVersion: this.startVersion, forUpdateTs: this.#forUpdateTs, keys };
    await this.#sequence.session.send("KVPessimisticRollback", request);
    for (const key of keys) this.#locked.delete(key);
    this.#forUpdateTs = this.#sequence.tick();
  }

  async #prewrite(): Promise<void> {
    const sequence = this.#sequence;
    const { chance, some } = sequence.choices;
    const { primary, protocol, startVersion } = this;
    const left = this.keys.filter((key) => !this.#written.has(key));
    const keys = sorted(protocol === "one-phase" || chance(0.5) ? left : some(left));
    const isComputed = protocol !== "two-phase";
    this.#commitBounds ??= {
      minCommitTs:
        1n +
        (isComputed && chance(0.7) ? sequence.tick() : latest(startVersion, this.#forUpdateTs)),
      maxCommitTs: isComputed ? sequence.now + (chance(0.2) ? 2n : farAhead) : 0n,
    };
    const useAsyncCommit = protocol === "async" || (protocol === "one-phase" && chance(0.6));
    const response = await sequence.session.send("KvPrewrite", {
      mutations: keys.flatMap((key) => this.#writes.get(key) ?? []),
      primaryLock: primary,
      startVersion,
      ...this.#settings,
      ...this.#commitBounds,
      txnSize: BigInt(keys.length),
      forUpdateTs: this.#forUpdateTs,
      pessimisticActions: this.isPessimistic ? keys.map((key) => this.#checks.get(key) ?? 0) : [],
      forUpdateTsConstraints: keys.flatMap((key, index) => {
        const expectedForUpdateTs = this.#locked.get(key);
        return this.#isFair && expectedForUpdateTs ? [{ index, expectedForUpdateTs }] : [];
      }),
      useAsyncCommit,
      secondaries: useAsyncCommit && keys.includes(primary) ? this.lockedKeys.slice(1) : [],
      tryOnePc: protocol === "one-phase",
    });
    if (!this.#noteWritten(keys, response)) return;
    if (response.minCommitTs === 0n && response.onePcCommitTs === 0n) this.protocol = "two-phase";
    else if (response.onePcCommitTs === 0n) this.protocol = "async";
    this.#minCommitTs = latest(this.#minCommitTs, response.minCommitTs, response.onePcCommitTs);
    // A client that dies here leaves the decision to the resolvers.
    this.isGone = chance(this.protocol === "async" ? 0.4 : 0.1);
    if (this.#written.size < this.keys.length) return;
    this.phase = this.protocol === "two-phase" ? "prewritten" : "committed";
    if (this.phase === "committed") this.commitVersion = this.#minCommitTs;
  }

  async #flush(): Promise<void> {
    const { choices, session } = this.#sequence;
    const { chance, pick, some } = choices;
    const { primary: primaryKey, startVersion: startTs } = this;
    const keys = sorted(this.#written.size === 0 ? [primaryKey] : some(this.keys));
    for (const key of this.lockedKeys.filter(
      (each) => keys.includes(each) && this.#written.has(each),
    ))
      this.#writes.set(key, this.#newWrite(key, pick([Op.put, Op.del])));
    const response = await session.send("KvFlush", {
      mutations: keys.flatMap((key) => this.#writes.get(key) ?? []),
      primaryKey,
      startTs,
      minCommitTs: startTs + 1n,
      generation: ++this.#generation,
      ...this.#settings,
    });
    const isWritten = this.#noteWritten(keys, response);
    await this.#sequence.scanLocks();
    if (!isWritten) return;
    // TiKV panics if it is asked for a key that the transaction has only locked.
    const readable = this.keys.filter((key) => this.#writes.get(key)?.op !== Op.lock);
    if (readable.length > 0 && chance(0.4))
      await session.send("KvBufferBatchGet", { keys: some(readable), version: startTs });
    if (this.#written.size === this.keys.length && chance(0.6)) this.phase = "prewritten";
  }

  /** Returns whether the write has succeeded. The client repeats one that has only met locks. */
  #noteWritten(keys: readonly Buffer[], { errors }: kvrpcpb.FlushResponse): boolean {
    const { isOk } = this.#sequence;
    if (isOk) for (const key of keys) this.#written.add(key);
    else if (errors.some(({ locked }) => locked === null)) this.phase = "failed";
    return isOk;
  }

  /** The commit timestamp is taken one step earlier, so that a reader can overtake it. */
  async #commit(): Promise<void> {
    const sequence = this.#sequence;
    const { chance } = sequence.choices;
    if (this.commitVersion === 0n) {
      this.commitVersion = sequence.tick();
      if (chance(0.3)) return;
    }
    const { commitVersion, startVersion } = this;
    const keys = chance(0.5) ? [this.primary] : sorted(this.lockedKeys);
    const { error } = await sequence.session.send("KvCommit", {
      startVersion,
      commitVersion,
      keys,
    });
    if (sequence.isOk) this.phase = "committed";
    else if (error?.commitTsExpired) this.commitVersion = 0n;
    else this.phase = "failed";
  }
}
