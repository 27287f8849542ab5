// Reads at one timestamp, resolving or bypassing the locks that it meets.

import type { Timestamp } from "@sampan/kv/core";
import type { kvrpcpb } from "@sampan/kv/proto";
import type { Entry, Range, ScanOptions } from "@sampan/kv/txn";
import type { Cluster, Region } from "./cluster.ts";
import type { LockResolver } from "./lock-resolver.ts";

type Pair = kvrpcpb.KvPair;

/** Keys include their API V2 prefix. */
export class View {
  readonly readTs: Timestamp;
  readonly #cluster: Cluster;
  readonly #locks: LockResolver;
  /**
   * Transactions whose locks reads bypass: they commit after `readTs`, or their values are read
   * through.
   */
  readonly #later = new Set<Timestamp>();
  readonly #committed = new Set<Timestamp>();

  constructor(cluster: Cluster, locks: LockResolver, readTs: Timestamp) {
    this.#cluster = cluster;
    this.#locks = locks;
    this.readTs = readTs;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const found = new Map<string, Uint8Array>();
    let rest = keys;
    while (rest.length > 0) {
      const answers = await this.#cluster.spread(
        rest,
        (key) => key,
        (context, part) => this.#get(this.#context(context), part),
      );
      const pairs = answers.flatMap((answer) => answer.pairs);
      for (const { key, value, error } of pairs) if (error === null) found.set(nameOf(key), value);
      rest = await this.#resolveLocks(pairs);
    }
    return keys.map((key) => found.get(nameOf(key)) ?? null);
  }

  /** Scans across regions, with the semantics of `Reader.scan`. */
  async scan(range: Range, { limit, reverse = false, keysOnly }: ScanOptions): Promise<Entry[]> {
    const entries: Entry[] = [];
    const end = range.end ?? noKey;
    let from = reverse ? end : range.start;
    for (;;) {
      const [region, pairs] = await this.#scanRegion(from, {
        startKey: from,
        endKey: reverse ? range.start : end,
        limit: limit - entries.length,
        reverse,
        keyOnly: keysOnly === true,
      });
      const rest = await this.#resolveLocks(pairs);
      if (rest.length > 0) continue;
      entries.push(...pairs.map(({ key, value }) => ({ key, value })));
      const bound = reverse ? region.startKey : region.endKey;
      if (entries.length >= limit || bound.length === 0) return entries;
      from = this.#cluster.userKey(bound);
      const isOver = reverse
        ? Buffer.compare(from, range.start) <= 0
        : range.end !== null && Buffer.compare(from, range.end) >= 0;
      if (isOver) return entries;
    }
  }

  async #scanRegion(
    from: Uint8Array,
    request: Parameters<Cluster["tikv"]["KvScan"]>[0],
  ): Promise<[Region, readonly Pair[]]> {
    const { endKey = noKey, reverse = false } = request;
    const { region, answer } = await this.#cluster.inRegion(from, reverse, (context, region) =>
      this.#cluster.tikv.KvScan({
        ...request,
        endKey: this.#cluster.scanEnd(region, endKey, reverse),
        context: this.#context(context),
        version: this.readTs,
      }),
    );
    return [region, answer.pairs];
  }

  /** Reads a single key with KvGet half of the time, and otherwise with KvBatchGet. */
  async #get(context: kvrpcpb.Context | object, keys: readonly Uint8Array[]) {
    const { tikv, env } = this.#cluster;
    const [key] = keys;
    if (key === undefined || keys.length > 1 || env.random.int(2) === 0) {
      return tikv.KvBatchGet({ context, keys: [...keys], version: this.readTs });
    }
    const answer = await tikv.KvGet({ context, key, version: this.readTs });
    const { value, error, notFound, regionError } = answer;
    const pairs = notFound ? [] : [{ key, value, error, commitTs: 0n }];
    return { pairs, regionError };
  }

  #context(context: object): object {
    return {
      resolvedLocks: [...this.#later],
      committedLocks: [...this.#committed],
      ...this.#cluster.forRead(context),
    };
  }

  /** Resolves the locks in `pairs` and returns the keys to read again. */
  async #resolveLocks(pairs: readonly Pair[]): Promise<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    for (const { error } of pairs) {
      if (error === null) continue;
      const { locked } = error;
      if (locked === null) throw new Error(`a read was rejected: ${error.abort}`);
      const status = await this.#locks.resolve(locked, this.readTs);
      const isSeen = status.type === "committed" && status.commitTs <= this.readTs;
      if (isSeen) this.#committed.add(locked.lockVersion);
      else if (status.type !== "again") this.#later.add(locked.lockVersion);
      keys.push(locked.key);
    }
    return keys;
  }
}

const noKey = Buffer.alloc(0);

function nameOf(key: Uint8Array): string {
  return Buffer.from(key).toString("latin1");
}
