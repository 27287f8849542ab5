// Raw keys and values in the engine. A key is stored as `z` plus its region key, without versions.

import { assert } from "@sampan/env";
import {
  type ApiVersion,
  decodeRegionKey,
  encodeRegionKey,
  type KeyCoding,
  keyCoding,
} from "../../core/index.ts";
import type { EngineReader, EngineRow, Family, Maybe, WriteBatch } from "../../engine/engine.ts";
import type { ClusterTime } from "../../timestamps/cluster-time.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { decodeRawValue, encodeRawValue, expiryMax, type RawValue } from "./raw-value.ts";

const prefix = 0x7a;
const dataEnd = Buffer.of(prefix + 1);
/** A batch get reads its keys in steps, which it sizes by the values that it has seen. */
const lookup = { keysFirst: 16, keysMax: 256, bytes: 256 * 1024 };

export interface RawScan {
  readonly range: KeyRange;
  readonly reverse: boolean;
  /** If true, the scan may omit the values. */
  readonly keyOnly: boolean;
}

export interface RawEntry extends RawValue {
  readonly key: Uint8Array;
}

export class RawRows {
  readonly #time: ClusterTime;
  readonly #engine: EngineReader;
  readonly #version: ApiVersion;
  readonly #coding: KeyCoding;

  constructor(time: ClusterTime, engine: EngineReader, version: ApiVersion) {
    this.#time = time;
    this.#engine = engine;
    this.#version = version;
    this.#coding = keyCoding(version, "raw");
  }

  get(family: Family, key: Uint8Array): Maybe<RawValue | null> {
    const found = this.#engine.get(family, this.#rowKey(key), null);
    if (found instanceof Promise) return found.then((bytes) => this.#aliveIn(bytes));
    return this.#aliveIn(found);
  }

  /** Returns the values in the order of the keys, or null once `mayHold` refuses their size. */
  async getMany(
    family: Family,
    keys: readonly Uint8Array[],
    mayHold?: (bytes: number) => boolean,
  ): Promise<(RawValue | null)[] | null> {
    const snapshot = keys.length > 1 ? this.#engine.snapshot() : null;
    try {
      const values: (RawValue | null)[] = [];
      for (let bytes = 0, count = lookup.keysFirst; values.length < keys.length; ) {
        const rowKeys = keys
          .slice(values.length, values.length + count)
          .map((key) => this.#rowKey(key));
        for (const row of await this.#engine.getMany(family, rowKeys, snapshot, lookup.bytes)) {
          bytes += row?.length ?? 0;
          values.push(this.#aliveIn(row));
        }
        if (mayHold?.(bytes) === false) return null;
        count = Math.min(Math.ceil((lookup.bytes * values.length) / bytes), lookup.keysMax);
      }
      return values;
    } finally {
      snapshot?.release();
    }
  }

  /** Calls `visit` with each unexpired row, until it returns false. It must copy what it keeps. */
  async scan(
    family: Family,
    { range, reverse, keyOnly }: RawScan,
    visit: (key: Uint8Array, value: Uint8Array, stored: EngineRow) => Maybe<boolean>,
  ): Promise<void> {
    const rows = this.#engine.iterate(family, {
      ...this.bounds(range),
      reverse,
      snapshot: null,
      // The expiry is stored in the value, so only V1 can skip values.
      keysOnly: keyOnly && this.#version === "v1",
    });
    try {
      for (;;) {
        const next = rows.next();
        if (!(next instanceof Promise ? await next : next)) return;
        const row = this.#alive(rows.value);
        const goesOn = row === null || visit(this.#userKey(rows.key), row.value, rows);
        if (!(goesOn instanceof Promise ? await goesOn : goesOn)) return;
      }
    } finally {
      rows.close();
    }
  }

  /** A `ttlSeconds` of 0 means that the value never expires. */
  put(
    batch: WriteBatch,
    family: Family,
    row: { readonly key: Uint8Array; readonly value: Uint8Array; readonly ttlSeconds: bigint },
  ): void {
    const { key, value, ttlSeconds } = row;
    const expiry = ttlSeconds === 0n ? 0 : this.#expiryOf(Number(ttlSeconds));
    batch.put(family, this.#rowKey(key), encodeRawValue(this.#version, value, expiry));
  }

  /** Writes a row of a backup, which expires at its original time. */
  restore(batch: WriteBatch, family: Family, { key, value, expiry }: RawEntry): void {
    batch.put(family, this.#rowKey(key), encodeRawValue(this.#version, value, expiry));
  }

  /** Like `restore`, for a table file. */
  storedRow({ key, value, expiry }: RawEntry): EngineRow {
    const stored = encodeRawValue(this.#version, value, expiry);
    return {
      key: this.#rowKey(key),
      value: Buffer.isBuffer(stored) ? stored : Buffer.from(stored),
    };
  }

  delete(batch: WriteBatch, family: Family, key: Uint8Array): void {
    batch.delete(family, this.#rowKey(key));
  }

  deleteRange(batch: WriteBatch, family: Family, range: KeyRange): void {
    const { lower, upper } = this.bounds(range);
    batch.deleteRange(family, lower, upper);
  }

  /** Returns the remaining TTL, or 0 if the value never expires. */
  ttlSeconds(row: RawValue): number {
    return row.expiry === 0 ? 0 : row.expiry - this.#nowSeconds();
  }

  #aliveIn(bytes: Buffer | null): RawValue | null {
    return bytes === null ? null : this.#alive(bytes);
  }

  #alive(bytes: Buffer): RawValue | null {
    const row = decodeRawValue(this.#version, bytes);
    return row.expiry === 0 || row.expiry > this.#nowSeconds() ? row : null;
  }

  #expiryOf(ttlSeconds: number): number {
    return Math.min(Math.floor(this.#time.expiryMs(ttlSeconds * 1000) / 1000), expiryMax);
  }

  #nowSeconds(): number {
    return Math.floor(this.#time.nowMs() / 1000);
  }

  bounds({ start, end }: KeyRange): { readonly lower: Buffer; readonly upper: Buffer } {
    return { lower: this.#rowKey(start), upper: end === null ? dataEnd : this.#rowKey(end) };
  }

  #rowKey(key: Uint8Array): Buffer {
    const regionKey = encodeRegionKey(this.#coding, key);
    const bytes = Buffer.allocUnsafe(1 + regionKey.length);
    bytes[0] = prefix;
    bytes.set(regionKey, 1);
    return bytes;
  }

  #userKey(rowKey: Buffer): Uint8Array {
    const key = decodeRegionKey(this.#coding, rowKey.subarray(1));
    assert(key.ok, "a raw key in the engine is malformed");
    return key.value;
  }
}
