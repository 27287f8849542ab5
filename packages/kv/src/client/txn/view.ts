// A snapshot at one timestamp that takes and returns user keys.

import type { Env } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import type { StoredReads } from "../../txn/own-writes.ts";
import type { Entry, Key, Range, ScanOptions } from "../../txn/txn.ts";
import { nameOf } from "../keys.ts";
import type { BackofferOptions } from "../routing/backoffer.ts";
import { type ReaderDeps, SnapshotReader } from "./snapshot-reader.ts";

export class View implements StoredReads {
  readonly #reader: SnapshotReader;
  readonly #space: ReaderDeps["commands"]["scope"]["space"];
  /** The retry options for each read. */
  readonly #options: BackofferOptions;

  constructor(env: Env, deps: ReaderDeps & { readonly options: BackofferOptions }, at: Timestamp) {
    this.#reader = new SnapshotReader(env, deps, at);
    this.#space = deps.commands.scope.space;
    this.#options = deps.options;
  }

  get readTs(): Timestamp {
    return this.#reader.readTs;
  }

  get(key: Key): Promise<Buffer | null> {
    return this.#reader.get(this.#space.toWire(key), this.#options);
  }

  async getMany(keys: readonly Key[]): Promise<(Buffer | null)[]> {
    if (keys.length === 0) return [];
    const wireKeys = keys.map((key) => this.#space.toWire(key));
    const found = await this.#reader.getMany(wireKeys, this.#options);
    return wireKeys.map((key) => found.get(nameOf(key)) ?? null);
  }

  async scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    const { limit, reverse = false, keysOnly = false } = options;
    const scan = { range: this.#space.rangeToWire(range), limit, reverse, keysOnly };
    const entries = await this.#reader.scan(scan, this.#options);
    return entries.map(({ key, value }) => ({ key: this.#space.fromWire(key), value }));
  }
}
