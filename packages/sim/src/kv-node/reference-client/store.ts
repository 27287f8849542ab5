// A minimal client that implements `Store` over TiKV's protocol. It picks the commit protocol at
// random, and has no periodic heartbeats, no batching and few retries.

import { IoError } from "@sampan/env";
import type { Timestamp } from "@sampan/kv/core";
import { kvrpcpb } from "@sampan/kv/proto";
import {
  attemptsMax,
  type Entry,
  type Key,
  type Outcome,
  type Range,
  type Reader,
  type ScanOptions,
  type Snapshot,
  type Store,
  StoreError,
  type Transaction,
} from "@sampan/kv/txn";
import { Unanswered } from "../wire.ts";
import type { Cluster } from "./cluster.ts";
import { Committer, type CommitterOptions, type Mutation, type Write } from "./committer.ts";
import { LockResolver } from "./lock-resolver.ts";
import { View } from "./view.ts";

export interface NodeStoreOptions extends CommitterOptions {
  /** The API V2 key prefix. */
  readonly prefix: Uint8Array;
  /** An older transaction may not commit, because conflicting records may have been collected. */
  readonly ageMsMax: number;
}

/** Workloads treat this error as "nothing was written". */
const gaveUp = new IoError("busy", "the node did not respond");

export function createNodeStore(cluster: Cluster, options: NodeStoreOptions): Store {
  const locks = new LockResolver(cluster);
  const committer = new Committer(cluster, locks, options);
  const parts = { cluster, locks, committer, options };
  return {
    transact: (fn) => transact(parts, fn),
    snapshot: async (at) => {
      const newest = await cluster.timestamp().catch(throwGaveUp);
      if (at !== undefined && at > newest) {
        throw new StoreError("snapshot-too-new", `timestamp ${at} is in the future`);
      }
      return new NodeSnapshot(parts, at ?? newest, at === undefined);
    },
    outlive: () => cluster.env.clock.sleep(options.ageMsMax),
    close: async () => undefined,
  };
}

interface Parts {
  readonly cluster: Cluster;
  readonly locks: LockResolver;
  readonly committer: Committer;
  readonly options: NodeStoreOptions;
}

async function transact<T>(
  parts: Parts,
  fn: (transaction: Transaction) => Promise<T>,
): Promise<Outcome<T>> {
  for (let attempts = 0; attempts < attemptsMax; attempts += 1) {
    const startTs = await parts.cluster.timestamp().catch(throwGaveUp);
    const transaction = new NodeTransaction(parts, startTs);
    let value: T;
    try {
      value = await fn(transaction);
    } catch (error) {
      await parts.committer.rollBack(transaction.write());
      if (error === lostRace) continue;
      throw error;
    }
    const write = transaction.write();
    if (write.mutations.length === 0) return { type: "committed", value, commitTs: null };
    if (transaction.isOld) {
      await parts.committer.rollBack(write);
      throw new StoreError("too-old", "the transaction took too long");
    }
    const committed = await parts.committer.commit(write).catch(throwGaveUp);
    if (committed.type === "undetermined") return committed;
    if (committed.type === "committed") return { ...committed, value };
  }
  return { type: "contended" };
}

/** Thrown through `fn` to retry the transaction. */
const lostRace = new Error("another transaction has the key");

/** Reads at one timestamp, and fails if the versions may have been collected. */
class NodeReader implements Reader {
  protected view: View;
  readonly #parts: Parts;
  /** No version that this reader needs is collected before this time. */
  readonly #retainedUntilMs: number;

  constructor(parts: Parts, readTs: Timestamp, isNew: boolean) {
    this.#parts = parts;
    this.view = new View(parts.cluster, parts.locks, readTs);
    const nowMs = parts.cluster.env.clock.monotonic();
    this.#retainedUntilMs = isNew ? nowMs + parts.options.ageMsMax : nowMs;
  }

  get startTs(): Timestamp {
    return this.view.readTs;
  }

  async get(key: Key): Promise<Uint8Array | null> {
    return (await this.getMany([key]))[0] ?? null;
  }

  getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    return this.#whole(() => this.view.getMany(keys.map((key) => this.wireKey(key))));
  }

  scan({ start, end }: Range, options: ScanOptions): Promise<Entry[]> {
    const { prefix } = this.#parts.options;
    const range = { start: this.wireKey(start), end: end === null ? null : this.wireKey(end) };
    return this.#whole(async () => {
      const entries = await this.view.scan(range, options);
      return entries.map(({ key, value }) => ({ key: key.subarray(prefix.length), value }));
    });
  }

  protected wireKey(key: Key): Uint8Array {
    return Buffer.concat([this.#parts.options.prefix, key]);
  }

  /** A read is valid only if the safe point has not passed its timestamp. */
  async #whole<T>(read: () => Promise<T>): Promise<T> {
    const found = await read().catch(throwGaveUp);
    if (this.#parts.cluster.env.clock.monotonic() < this.#retainedUntilMs) return found;
    const safePoint = await this.#parts.cluster.safePoint().catch(throwGaveUp);
    if (this.startTs >= safePoint) return found;
    throw new StoreError("snapshot-too-old", `${this.startTs} is below ${safePoint}`);
  }
}

class NodeSnapshot extends NodeReader implements Snapshot {
  scanLatin1(): never {
    throw new Error("these clients do not read lists as text");
  }

  scanJoined(): never {
    throw new Error("these clients do not read lists as text");
  }

  count(): never {
    throw new Error("these clients do not count");
  }

  release(): void {}
}

class NodeTransaction extends NodeReader implements Transaction {
  readonly #parts: Parts;
  readonly #startTs: Timestamp;
  readonly #beganMs: number;
  readonly #mutations = new Map<string, Mutation>();
  #held: Uint8Array[] = [];
  #forUpdateTs = 0n;

  constructor(parts: Parts, startTs: Timestamp) {
    super(parts, startTs, true);
    this.#parts = parts;
    this.#startTs = startTs;
    this.#beganMs = parts.cluster.env.clock.monotonic();
  }

  get isOld(): boolean {
    const { cluster, options } = this.#parts;
    return cluster.env.clock.monotonic() - this.#beganMs > options.ageMsMax;
  }

  override async getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    const stored = await super.getMany(keys);
    return keys.map((key, index) => {
      const own = this.#mutations.get(nameOf(key));
      if (own === undefined || own.op === kvrpcpb.Op.lock) return stored[index] ?? null;
      return own.op === kvrpcpb.Op.put ? own.value : null;
    });
  }

  override scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    if (this.#mutations.size === 0) return super.scan(range, options);
    throw new Error("these clients scan before they write");
  }

  put(key: Key, value: Uint8Array): void {
    this.#set(kvrpcpb.Op.put, key, value);
  }

  delete(key: Key): void {
    this.#set(kvrpcpb.Op.del, key, Buffer.alloc(0));
  }

  async lock(keys: readonly Key[], { hot = false } = {}): Promise<void> {
    for (const key of keys) {
      if (!this.#mutations.has(nameOf(key))) this.#set(kvrpcpb.Op.lock, key, Buffer.alloc(0));
      if (hot) await this.#hold(this.wireKey(key)).catch(throwGaveUp);
    }
    if (hot) this.view = new View(this.#parts.cluster, this.#parts.locks, this.#forUpdateTs);
  }

  write(): Write {
    return {
      startTs: this.#startTs,
      forUpdateTs: this.#forUpdateTs,
      held: this.#held,
      mutations: [...this.#mutations.values()],
      untilMs: this.#beganMs + 2 * this.#parts.options.ageMsMax,
    };
  }

  #set(op: number, key: Key, value: Uint8Array): void {
    this.#mutations.set(nameOf(key), { op, key: this.wireKey(key), value });
  }

  /** Acquires a pessimistic lock, which may wait or deadlock. */
  async #hold(key: Uint8Array): Promise<void> {
    const { cluster, locks, options } = this.#parts;
    this.#held = [...this.#held, key];
    this.#forUpdateTs = await cluster.timestamp();
    for (;;) {
      const { answer } = await cluster.inRegion(key, false, (context) =>
        cluster.tikv.KvPessimisticLock({
          context,
          mutations: [{ op: kvrpcpb.Op.pessimisticLock, key }],
          primaryLock: this.#held[0] ?? key,
          startVersion: this.#startTs,
          forUpdateTs: this.#forUpdateTs,
          minCommitTs: this.#forUpdateTs + 1n,
          lockTtl: BigInt(options.ttlMs + options.ageMsMax),
          waitTimeout: BigInt(1 + cluster.env.random.int(options.ttlMs)),
        }),
      );
      const [error] = answer.errors;
      if (error === undefined) return;
      if (this.isOld || error.deadlock !== null || error.abort !== "") throw lostRace;
      if (error.locked !== null) await locks.resolve(error.locked, 0n);
      else this.#forUpdateTs = await cluster.timestamp();
    }
  }
}

function nameOf(key: Key): string {
  return Buffer.from(key).toString("latin1");
}

function throwGaveUp(error: unknown): never {
  throw error instanceof Unanswered ? gaveUp : error;
}
