// Implements `Snapshot` for any store: a view with argument checks and an expiry.

import type { Clock } from "@sampan/env";
import { checkCount, checkKey, checkReadKeys, checkScan } from "./limits.ts";
import type { StoredView } from "./open-transaction.ts";
import {
  type CountedKeys,
  type CountOptions,
  type Entry,
  type JoinedKeys,
  type JoinOptions,
  type Key,
  type Latin1Entries,
  type Range,
  type ScanOptions,
  type Snapshot,
  StoreError,
  snapshotAgeMsMax,
  type Timestamp,
} from "./txn.ts";

/** A view with the listing methods that snapshots have and transactions do not. */
export interface ListedView
  extends StoredView,
    Pick<Snapshot, "scanLatin1" | "scanJoined" | "count"> {}

export interface OpenSnapshotDeps {
  readonly clock: Pick<Clock, "monotonic">;
  readonly view: ListedView;
  /** The deadline, on the monotonic clock. */
  readonly expiresMs: number;
  isClosed(): boolean;
  onRelease(snapshot: OpenSnapshot): void;
}

// hot path
export class OpenSnapshot implements Snapshot {
  readonly expiresMs: number;
  readonly #deps: OpenSnapshotDeps;
  #isReleased = false;

  constructor(deps: OpenSnapshotDeps) {
    this.#deps = deps;
    this.expiresMs = deps.expiresMs;
  }

  get startTs(): Timestamp {
    return this.#deps.view.readTs;
  }

  async get(key: Key): Promise<Uint8Array | null> {
    this.#checkUse();
    checkKey(key);
    return await this.#deps.view.get(key);
  }

  async getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    this.#checkUse();
    checkReadKeys(keys);
    return await this.#deps.view.getMany(keys);
  }

  async scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    this.#checkUse();
    checkScan(range, options);
    return await this.#deps.view.scan(range, options);
  }

  async scanLatin1(range: Range, options: ScanOptions): Promise<Latin1Entries> {
    this.#checkUse();
    checkScan(range, options);
    return await this.#deps.view.scanLatin1(range, options);
  }

  async scanJoined(range: Range, options: JoinOptions): Promise<JoinedKeys> {
    this.#checkUse();
    checkScan(range, options);
    return await this.#deps.view.scanJoined(range, options);
  }

  async count(range: Range, options: CountOptions): Promise<CountedKeys> {
    this.#checkUse();
    checkCount(range, options);
    return await this.#deps.view.count(range, options);
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#deps.onRelease(this);
  }

  #checkUse(): void {
    if (this.#isReleased) throw new StoreError("closed", "the snapshot was released");
    if (this.#deps.isClosed()) throw new StoreError("closed", "the store is closed");
    if (this.#deps.clock.monotonic() <= this.expiresMs) return;
    throw new StoreError(
      "snapshot-too-old",
      `the snapshot expired: the limit is ${snapshotAgeMsMax} ms`,
    );
  }
}

export function timestampUnknown(): StoreError {
  return new StoreError("order", "a lazy snapshot has no timestamp until a read has finished");
}
