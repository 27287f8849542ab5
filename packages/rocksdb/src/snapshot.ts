// The snapshots that `Database.snapshot` returns.

import { RocksError } from "./error.ts";
import type { Native, SnapshotHandle } from "./native.ts";

/**
 * A point-in-time view. It pins old versions on disk until it is released, either explicitly or
 * when it is garbage-collected.
 */
export class Snapshot {
  /** @internal Used to reject reads with another database's snapshot. */
  readonly database: object;
  readonly #native: Native;
  #handle: SnapshotHandle | null;
  #isShared = false;

  /** @internal Use `Database.snapshot`. */
  constructor(database: object, native: Native, handle: SnapshotHandle) {
    this.database = database;
    this.#native = native;
    this.#handle = handle;
  }

  /**
   * Returns a token with which any thread of this process can call `borrowSnapshot`, until this
   * snapshot is released or its database is closed.
   */
  share(): number {
    if (this.#handle === null) throw new RocksError("invalid", "the snapshot is released");
    this.#isShared = true;
    return this.#native.shareSnapshot(this.#handle);
  }

  /** Releases the snapshot. Reads in flight still complete, and borrowers keep it. Idempotent. */
  release(): void {
    if (this.#handle !== null && this.#isShared) this.#native.unshareSnapshot(this.#handle);
    if (this.#handle !== null) this.#native.releaseSnapshot(this.#handle);
    this.#handle = null;
  }

  /** @internal Null once it is released. */
  get handle(): SnapshotHandle | null {
    return this.#handle;
  }
}
