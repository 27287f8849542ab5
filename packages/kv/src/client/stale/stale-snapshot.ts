// A read-only snapshot of the recent past, which the nearest replicas serve without their leaders.

import { type Env, IoError } from "@sampan/env";
import { earliest, physicalMs, type Timestamp, timestampMax } from "../../core/index.ts";
import type { KeySpace } from "../key-space.ts";
import { type Bytes, bytesOf, type KeyRange, keyAfter, rangeOf } from "../keys.ts";
import type { Entry } from "../raw/raw-client.ts";
import { Backoffer, type BackofferOptions } from "../routing/backoffer.ts";
import { KeyCommands } from "../routing/key-commands.ts";
import type { ScanOptions, TransactionDeps } from "../txn/transaction.ts";
import { View } from "../txn/view.ts";
import { StaleRouter, type StaleRouterDeps } from "./stale-router.ts";

/** With neither a timestamp nor a bound, the snapshot is the newest that the nearest replicas have. */
export interface StaleOptions {
  /** Reads at exactly this timestamp. */
  readonly timestamp?: Timestamp;
  /**
   * If the nearest replicas are further behind than this by the local clock, the snapshot is a
   * current one instead, which needs PD and the leaders.
   */
  readonly maxStalenessMs?: number;
  /** Cancels the snapshot's pending calls, with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Every read sees all transactions that committed at or before `readTs`, and no others. */
export interface StaleSnapshot {
  readonly readTs: Timestamp;
  /** Returns null if the key does not exist. */
  get(key: Bytes): Promise<Buffer | null>;
  /** Returns the values in the order of `keys`. */
  getMany(keys: readonly Bytes[]): Promise<(Buffer | null)[]>;
  /** Yields entries in key order. */
  scan(range: KeyRange, options?: ScanOptions): AsyncGenerator<Entry, void, void>;
}

/** How long the set of nearest stores is reused. Finding it visits every cached region. */
const nearestCacheMs = 1_000;

export class StaleSnapshots {
  readonly #env: Env;
  readonly #deps: TransactionDeps;
  readonly #space: KeySpace;
  readonly #router: StaleRouter;
  readonly #commands: KeyCommands;
  #nearest: { readonly stores: ReadonlySet<bigint>; readonly untilMs: number } | null = null;

  constructor(env: Env, deps: StaleRouterDeps & TransactionDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#space = deps.commands.scope.space;
    this.#router = new StaleRouter(env, deps);
    this.#commands = new KeyCommands({ cluster: this.#router, space: this.#space });
  }

  close(): void {
    this.#router.close();
  }

  async open(options: StaleOptions): Promise<StaleSnapshot> {
    checkOptions(options);
    const retries = { forMs: this.#deps.retryTimeoutMs, signal: options.signal };
    const readTs = await this.#chooseTimestamp(options, retries);
    const deps = { commands: this.#commands, locks: this.#deps.locks, options: retries };
    const view = new View(this.#env, deps, readTs);
    const { scans } = this.#router;
    return {
      readTs,
      get: async (key) => view.get(bytesOf(key)),
      getMany: async (keys) => view.getMany(keys.map(bytesOf)),
      async *scan(range, { reverse = false, keysOnly = false, pageEntries = 256 } = {}) {
        for (let rest = rangeOf(range); ; ) {
          const limit = scans.limit(pageEntries, keysOnly);
          const page = await view.scan(rest, { limit, reverse, keysOnly });
          for (const { key, value } of page) {
            yield { key: Buffer.from(key), value: Buffer.from(value) };
          }
          const last = page.at(-1)?.key;
          if (last === undefined || page.length < limit) return;
          rest = reverse ? { ...rest, end: last } : { ...rest, start: keyAfter(last) };
        }
      },
    };
  }

  async #chooseTimestamp(options: StaleOptions, retries: BackofferOptions): Promise<Timestamp> {
    const { maxStalenessMs = Infinity, timestamp } = options;
    const { clock } = this.#env;
    const { timestamps } = this.#deps;
    if (timestamp !== undefined) {
      // Transactions could still commit below a future timestamp, so its reads would not repeat.
      if (physicalMs(timestamp) < clock.now() || timestamp <= (await timestamps.next())) {
        return timestamp;
      }
      throw new IoError("refused", `cannot read at timestamp ${timestamp}: it is in the future`);
    }
    const safeTs = await this.#nearestSafeTs(retries);
    const isRecent = safeTs > 0n && clock.now() - physicalMs(safeTs) <= maxStalenessMs;
    return isRecent ? safeTs : timestamps.next();
  }

  /** Returns the least safe timestamp of the nearest stores, or 0 if there is none. */
  async #nearestSafeTs(retries: BackofferOptions): Promise<Timestamp> {
    const { stores } = this.#router;
    const failed = new Set<bigint>();
    for (;;) {
      const ids = [...(await this.#nearestStores(retries))];
      const found = await Promise.all(ids.map((id) => stores.safeTs(id)));
      retries.signal?.throwIfAborted();
      const known = found.filter((safeTs) => safeTs !== null);
      if (known.length === ids.length) return known.reduce(earliest, known[0] ?? 0n);
      // Other stores are the nearest now. One that fails a second time ends the search.
      this.#nearest = null;
      for (const id of ids.filter((_, at) => found[at] === null)) {
        if (failed.has(id)) return 0n;
        failed.add(id);
      }
    }
  }

  /** Returns the nearest store of each region that stale reads have used, or of the first one. */
  async #nearestStores(retries: BackofferOptions): Promise<ReadonlySet<bigint>> {
    const { clock } = this.#env;
    if (this.#nearest !== null && clock.monotonic() < this.#nearest.untilMs) {
      return this.#nearest.stores;
    }
    const { regions } = this.#router;
    if (regions.all.length === 0) {
      const firstKey = this.#space.regionKey(this.#space.all.start);
      await regions.withKey(firstKey, new Backoffer(this.#env, retries));
    }
    const placements = new Map(
      regions.all.map(({ peers }) => [peers.map(({ storeId }) => storeId).join(), peers]),
    );
    const nearest = await Promise.all(
      [...placements.values()].map((peers) => this.#router.stores.nearest(peers)),
    );
    const stores = new Set(nearest.flatMap(([peer]) => peer?.storeId ?? []));
    this.#nearest = { stores, untilMs: clock.monotonic() + nearestCacheMs };
    return stores;
  }
}

function checkOptions({ maxStalenessMs, timestamp }: StaleOptions): void {
  if (timestamp !== undefined && maxStalenessMs !== undefined) {
    throw new TypeError("a stale snapshot takes either timestamp or maxStalenessMs, not both");
  }
  if (maxStalenessMs !== undefined && !(maxStalenessMs >= 0)) {
    throw new RangeError(`maxStalenessMs must be 0 or more, not ${maxStalenessMs}`);
  }
  if (timestamp === undefined) return;
  if (typeof timestamp !== "bigint" || timestamp <= 0n || timestamp >= timestampMax) {
    throw new RangeError(`timestamp must be a bigint from the cluster's clock, not ${timestamp}`);
  }
}
