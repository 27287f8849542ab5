// Pessimistic transactions that wait for each other: the order of wake-ups, timeouts, deadlocks and
// fair locking. The generator tracks who holds and who waits, to know which responses are due.

import type { Timestamp } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import { type Sequence, sorted } from "./sequence.ts";

const { Op, PrewriteRequestPessimisticAction: Check } = kvrpcpb;

interface Locker {
  readonly startVersion: Timestamp;
  /** A fair request takes the lock when it is woken. Any other returns a write conflict. */
  readonly isFair: boolean;
  /** The first key is the primary. */
  held: Buffer[];
  waitsFor: Buffer | null;
}

export function lockQueues(sequence: Sequence): Promise<void> {
  return new Queues(sequence).run();
}

class Queues {
  readonly #sequence: Sequence;
  readonly #keys: readonly Buffer[];
  /** The oldest is first. */
  #lockers: readonly Locker[];

  constructor(sequence: Sequence) {
    const { chance, pick } = sequence.choices;
    this.#sequence = sequence;
    // If a fair request takes a lock, TiKV's deadlock detector keeps the old holder for the other
    // waiters that are not fair. Mixed sequences have one key, so they have no deadlocks.
    const fairShare = pick([0, 0.5, 1]);
    const names = fairShare === 0.5 ? "a" : pick(["a", "ab", "ab", "abc"]);
    this.#keys = [...names].map((name) => sequence.key(name));
    this.#lockers = Array.from({ length: pick([2, 3, 4]) }, () => ({
      startVersion: sequence.tick(),
      isFair: chance(fairShare),
      held: [],
      waitsFor: null,
    }));
  }

  async run(): Promise<void> {
    const { choices, session } = this.#sequence;
    // The last turns only release, so that no request is left waiting.
    for (let turns = choices.pick([5, 8, 11]); ; turns--) {
      const free = this.#lockers.filter(({ waitsFor }) => waitsFor === null);
      if (free.length === 0) break;
      const locker = choices.pick(free);
      const wanted = this.#keys.filter((key) => !locker.held.includes(key));
      const isDone = wanted.length === 0 || (locker.held.length > 0 && choices.chance(0.15));
      if (turns <= 0) await this.#release(locker, true);
      else if (!isDone) await this.#lock(locker, choices.pick(wanted));
      else if (choices.chance(0.5)) await this.#release(locker, choices.chance(0.7));
      else await session.send("GetLockWaitInfo", {});
    }
    await this.#sequence.audit(this.#keys);
  }

  async #lock(locker: Locker, key: Buffer): Promise<void> {
    const sequence = this.#sequence;
    const { chance } = sequence.choices;
    const forUpdateTs = sequence.tick();
    const holder = this.#holderOf(key);
    const isDeadlock = this.#isWaitingFor(holder, locker);
    const timesOut = !isDeadlock && chance(0.15);
    const request = {
      mutations: [{ op: Op.pessimisticLock, key }],
      primaryLock: locker.held[0] ?? key,
      startVersion: locker.startVersion,
      forUpdateTs,
      minCommitTs: forUpdateTs + 1n,
      lockTtl: 20_000n,
      waitTimeout: timesOut ? 5n : 1000n,
      isFirstLock: locker.held.length === 0,
      returnValues: chance(0.4),
      checkExistence: chance(0.3),
      wakeUpMode: Number(locker.isFair),
    };
    const waits = holder !== undefined && !isDeadlock && !timesOut;
    const response = await sequence.session.perform(waits ? "queue" : "KvPessimisticLock", request);
    if ("isQueued" in response) locker.waitsFor = key;
    else if (sequence.isOk) locker.held.push(key);
    else if (isDeadlock) await this.#release(locker, true);
  }

  /** Releases all locks of a transaction, which may then go on as after a failed statement. */
  async #release(locker: Locker, ends: boolean): Promise<void> {
    const sequence = this.#sequence;
    const { choices, session } = sequence;
    const { held, startVersion } = locker;
    const keys = sorted(held);
    locker.held = [];
    if (ends) this.#lockers = this.#lockers.filter((each) => each !== locker);
    if (keys.length === 0) return;
    const forUpdateTs = sequence.tick();
    const way = ends ? choices.pick(["commit", "commit", "roll back", "unlock"]) : "unlock";
    if (way === "commit") {
      await session.send("KvPrewrite", {
        mutations: keys.map((key) => ({ op: Op.put, key, value: sequence.value() })),
        pessimisticActions: keys.map(() => Check.doPessimisticCheck),
        primaryLock: held[0],
        startVersion,
        forUpdateTs,
        lockTtl: 20_000n,
      });
      await session.send("KvCommit", { startVersion, keys, commitVersion: sequence.tick() });
    } else if (way === "roll back") await session.send("KvBatchRollback", { startVersion, keys });
    else await session.send("KVPessimisticRollback", { startVersion, keys, forUpdateTs });
    for (const key of keys) await this.#wake(key);
  }

  /** The waiters are woken from the oldest on, until one of them takes the lock. */
  async #wake(key: Buffer): Promise<void> {
    for (const waiter of this.#lockers.filter(({ waitsFor }) => waitsFor === key)) {
      await this.#sequence.session.perform("wake", { startVersion: waiter.startVersion });
      waiter.waitsFor = null;
      if (!this.#sequence.isOk) continue;
      waiter.held.push(key);
      return;
    }
  }

  #holderOf(key: Buffer | null): Locker | undefined {
    return this.#lockers.find(({ held }) => key !== null && held.includes(key));
  }

  #isWaitingFor(from: Locker | undefined, to: Locker): boolean {
    return (
      from !== undefined && (from === to || this.#isWaitingFor(this.#holderOf(from.waitsFor), to))
    );
  }
}
