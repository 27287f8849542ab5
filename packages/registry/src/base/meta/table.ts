// A table declares one kind of record: its keys, its encoding, what it is deleted with and how a
// damaged one is repaired. Each area's table-files.ts lists the files that declare tables. Cleanup,
// `sampan store check` and `sampan store repair-record` are derived from the tables.

import {
  type Key,
  type Range,
  type Reader,
  readKeysMax,
  type ScanOptions,
  type Transaction,
} from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../core/project-name.ts";
import type { Lookup } from "./batch.ts";
import { type KeyFormat, single } from "./key-formats.ts";
import { KeyReader, textSegment } from "./key-segments.ts";
import { bytes, type FeatureName, featurePrefix, keyAfter, under } from "./keys.ts";
import { decodeJson, encodeJson, readable } from "./record-bytes.ts";
import { type PageOptions, scanPages } from "./scan-pages.ts";
import type { Read } from "./snapshot.ts";

export interface ValueFormat<Value> {
  encode(value: Value): Uint8Array;
  /** Throws an `IoError` with the code `corrupt` or `format-newer` if it cannot read the bytes. */
  decode(bytes: Uint8Array): Value;
}

/** Writes `version`, and reads every version up to it. The property names are stored. */
export function json<Value extends object>(version = 1): ValueFormat<Value> {
  return {
    encode: (value) => encodeJson(version, value),
    decode: (stored) => decodeJson<Value>(stored, version),
  };
}

/** For a row of an index, which has no value that could be damaged. */
export const empty: ValueFormat<true> = { encode: () => new Uint8Array(), decode: () => true };

/** What the repair of a damaged record may use. */
export interface Repair {
  readonly transaction: Transaction;
  readonly actor: string;
  readonly nowMs: number;
  /** Returns a hash that matches no password or secret. */
  unusableHash(): string;
}

export interface Owners {
  readonly manifest: { readonly repository: RepositoryName; readonly digest: Digest };
  readonly project: { readonly id: number; readonly name: ProjectName };
  /** A project that can no longer be restored. Its name may be in use again, so key by its ID. */
  readonly purgedProject: Owners["project"];
}

/** Runs in the transaction that deletes the owner, so it must write only a few keys. */
export type Cleanup<Owner> = (transaction: Transaction, owner: Owner) => Promise<void> | void;

export interface TableSpec<Id, Value> {
  /** `S` and a letter, or for every newer table a feature and a number that it has not used yet. */
  readonly prefix: `S${string}` | readonly [FeatureName, number];
  /** For tables that share a prefix: the byte that follows the four-byte ID in their keys. */
  readonly part?: number;
  readonly key: KeyFormat<Id>;
  readonly value: ValueFormat<Value>;
  /**
   * Names a record for an operator. A text such as "the role" is followed by the record's ID. A
   * function returns null if nothing uses the record, which is then not reported.
   */
  readonly name: string | ((id: Id, reader: Reader) => Promise<string | null> | string);
  /** Whether reads throw for an unreadable record, which is the default, or treat it as absent. */
  readonly ifDamaged?: "throw" | "absent";
  /**
   * Gets rid of a damaged record. It must never open access or let more be deleted.
   * - `"delete"` is for a record whose absence is safe, and for `empty` values.
   * - A function returns the record that replaces it, or null to delete it. It may write others too.
   * - `advice` tells the operator which ordinary command rewrites the record.
   * - `"custom"` is for a function that reads tables which import this one. It is in
   *   operation/damaged-records/custom-repairs.store.ts.
   */
  readonly repair:
    | "delete"
    | "custom"
    | ((repair: Repair, id: Id) => Promise<NoInfer<Value> | null> | NoInfer<Value> | null)
    | { readonly advice: string };
  /**
   * Deletes the records of an owner. "manifest" deletes the one whose ID is the manifest. The area that
   * deletes the owner must see the table: content for a manifest, and projects for a project.
   */
  readonly deletedWith?: "manifest" | { readonly [Name in keyof Owners]?: Cleanup<Owners[Name]> };
}

export interface Row<Id, Value> {
  readonly id: Id;
  readonly value: Value;
}

export interface TableReads<Id, Value> {
  get(reader: Reader, id: Id): Promise<Value | null>;
  /** Returns the records in the order of `ids`. */
  getMany(reader: Reader, ids: readonly Id[]): Promise<(Value | null)[]>;
  /** The record, for `readBatch`. */
  at(id: Id): Lookup<Value | null>;
  /** If unreadable records are left out, a short result does not mean that the range has ended. */
  scan(reader: Reader, range: Range, options: ScanOptions): Promise<Row<Id, Value>[]>;
  /** Reads a range of any length. See `scanPages`. */
  pages(read: Read, range: Range, options: PageOptions): AsyncGenerator<Row<Id, Value>[]>;
}

export interface Table<Id, Value> extends TableReads<Id, Value>, ValueFormat<Value> {
  readonly spec: TableSpec<Id, Value>;
  /** As a latin1 string, for `under`. */
  readonly prefix: string;
  /** The same reads, which treat an unreadable record as absent. Never use them for a rule that denies. */
  readonly readable: TableReads<Id, Value>;
  /** The same reads, which return `fallback` for an unreadable record. */
  withFallback<const Fallback>(fallback: Fallback): TableReads<Id, Value | Fallback>;
  /** Decodes nothing, so an unreadable record exists too. The same holds for the next three. */
  has(reader: Reader, id: Id): Promise<boolean>;
  hasMany(reader: Reader, ids: readonly Id[]): Promise<boolean[]>;
  /** Returns the items that have a record. */
  existing<Item>(reader: Reader, items: readonly Item[], idOf: (item: Item) => Id): Promise<Item[]>;
  /** Whether the record exists, for `readBatch`. */
  presence(id: Id): Lookup<boolean>;
  key(id: Id): Key;
  idOf(key: Uint8Array): Id;
  /** The records whose IDs begin with the fields of `leading`, and that follow `after`. */
  range(leading?: Partial<Id> | null, after?: Id | null): Range;
  scanIds(reader: Reader, range: Range, options: ScanOptions): Promise<Id[]>;
  /** Like `pages`, but reads no values. */
  idPages(read: Read, range: Range, options: PageOptions): AsyncGenerator<Id[]>;
  put(transaction: Transaction, id: Id, value: Value): void;
  delete(transaction: Transaction, id: Id): void;
}

const isStored = (stored: Uint8Array | null) => stored !== null;

/** The functions of a table do not use `this`, so they can be passed around. */
export function table<Id, Value>(spec: TableSpec<Id, Value>): Table<Id, Value> {
  const prefix = typeof spec.prefix === "string" ? spec.prefix : featurePrefix(...spec.prefix);
  const { encode, decode } = spec.value;
  const key = (id: Id): Key => bytes(prefix + spec.key.encode(id));
  const idOf = (stored: Uint8Array): Id => spec.key.decode(new KeyReader(stored, prefix.length));

  async function storedMany(reader: Reader, ids: readonly Id[]): Promise<(Uint8Array | null)[]> {
    if (ids.length <= readKeysMax) return ids.length === 0 ? [] : reader.getMany(ids.map(key));
    const first = await storedMany(reader, ids.slice(0, readKeysMax));
    return first.concat(await storedMany(reader, ids.slice(readKeysMax)));
  }

  function readsWith<Found>(read: (stored: Uint8Array) => Found | null): TableReads<Id, Found> {
    const recordOf = (stored: Uint8Array | null) => (stored === null ? null : read(stored));
    const rowsOf = (entries: readonly { key: Uint8Array; value: Uint8Array }[]) =>
      entries.flatMap((entry) => {
        const value = read(entry.value);
        return value === null ? [] : [{ id: idOf(entry.key), value }];
      });
    return {
      get: async (reader, id) => recordOf(await reader.get(key(id))),
      getMany: async (reader, ids) => (await storedMany(reader, ids)).map(recordOf),
      at: (id) => ({ key: key(id), read: recordOf }),
      scan: async (reader, range, options) => rowsOf(await reader.scan(range, options)),
      async *pages(reads, range, options) {
        for await (const page of scanPages(reads, range, options)) yield rowsOf(page);
      },
    };
  }

  const lenient = readsWith((stored) => readable(stored, decode));
  return {
    ...(spec.ifDamaged === "absent" ? lenient : readsWith(decode)),
    spec,
    prefix,
    readable: lenient,
    withFallback: (fallback) => readsWith((stored) => readable(stored, decode) ?? fallback),
    has: async (reader, id) => isStored(await reader.get(key(id))),
    hasMany: async (reader, ids) => (await storedMany(reader, ids)).map(isStored),
    async existing(reader, items, idOfItem) {
      const stored = await storedMany(
        reader,
        items.map((item) => idOfItem(item)),
      );
      return items.filter((_, index) => stored[index] !== null);
    },
    presence: (id) => ({ key: key(id), read: isStored }),
    encode,
    decode,
    key,
    idOf,
    range(leading = null, after = null) {
      const all = under(leading === null ? prefix : prefix + spec.key.encode(leading as Id));
      return after === null ? all : { start: keyAfter(key(after)), end: all.end };
    },
    scanIds: async (reader, range, options) =>
      (await reader.scan(range, { ...options, keysOnly: true })).map((entry) => idOf(entry.key)),
    async *idPages(read, range, options) {
      for await (const page of scanPages(read, range, { ...options, keysOnly: true })) {
        yield page.map((entry) => idOf(entry.key));
      }
    },
    put: (transaction, id, value) => transaction.put(key(id), encode(value)),
    delete: (transaction, id) => transaction.delete(key(id)),
  };
}

/** Declares a table with one JSON record, which is stored under a name. */
export function setting<Value extends object>(
  storedName: string,
  spec: Pick<TableSpec<null, Value>, "name" | "ifDamaged" | "repair">,
): Table<null, Value> {
  return table({ prefix: `Ss${textSegment(storedName)}`, key: single, value: json(), ...spec });
}
