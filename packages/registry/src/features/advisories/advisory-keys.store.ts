// The keys and records of the advisory feed. The first column is the kind byte of `featurePrefix`.
//
//   1                                      the feed's revision
//   2  revision:u64                        the lookup keys that this revision changed
//   3  ecosystem:text                      `Contents`: what is stored of the ecosystem
//   4  ecosystem:text                      `UpdateState`: the lease and result of its updates
//   5  ecosystem:text id:text              `Outline`: the hash of a record, and the keys it has
//   6  ecosystem:text id:text              the advisory without its affected packages
//   7  lookup:text ecosystem:text id:text  the affected entries of the advisory for one lookup key,
//                                          or its rating of one vulnerability; see ratings.store.ts
//   8  name:text ecosystem:text id:text    (empty) an id or alias of the advisory, in upper case
//   9                                      `StaleDates`: the ecosystems whose data is too old
//  10                                      `Grace`: when the age limit began for data of 0.4.0
//
// A kernel advisory names hundreds of packages, and the package `linux` has thousands of
// advisories. With one key per pair, no value grows with either number, and matching a package
// reads only its own entries.

import type { Key, Range } from "@sampan/kv/txn";
import type { FeedPosition } from "@sampan/scanner/feed";
import { textSegment, u64Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import type { LastRead } from "./age.core.ts";

export interface Contents {
  /** Null until the first load has finished. Readers ignore the ecosystem until then. */
  readonly position: FeedPosition | null;
  readonly advisories: number;
  /** The number of advisories of each release that has any. */
  readonly releases: Readonly<Record<string, number>>;
  /** Absent if release 0.4.0 or an earlier one stored the last update. */
  readonly lastRead?: LastRead | undefined;
}

export interface Outline {
  /** Empty while a record that needs several transactions is being written. */
  readonly hash: string;
  /** See `FeedRecord`. Releases before 0.3.0 write neither. */
  readonly affectedHash?: string | undefined;
  readonly checksum?: string | undefined;
  readonly modifiedMs: number;
  readonly keys: readonly string[];
  readonly names: readonly string[];
  readonly releases: readonly string[];
}

export interface Change {
  /** Null if any report may have changed. */
  readonly keys: readonly string[] | null;
}

/** The number of revisions whose changes are retained. */
export const changesRetained = 1_000;
/** OSV has about 50 ecosystems. */
export const ecosystemsMax = 256;

const recordVersion = 1;

export function encode(fields: object): Uint8Array {
  return encodeJson(recordVersion, fields);
}

/** Like `encode`, for a non-empty object that is already JSON text. */
export function encodeText(json: string): Uint8Array {
  return Buffer.from(`{"v":${recordVersion},${json.slice(1)}`, "utf8");
}

export function decode<Fields extends object>(value: Uint8Array): Fields {
  return decodeJson<Fields>(value, recordVersion);
}

function prefix(kind: number, ...texts: readonly string[]): string {
  return featurePrefix("advisories", kind) + texts.map(textSegment).join("");
}

export const revisionKey = (): Key => bytes(prefix(1));
export const staleKey = (): Key => bytes(prefix(9));
export const graceKey = (): Key => bytes(prefix(10));
export const changeKey = (revision: number): Key => bytes(prefix(2) + u64Segment(BigInt(revision)));
export const contentsKey = (ecosystem: string): Key => bytes(prefix(3, ecosystem));
export const contentsRange = (): Range => under(prefix(3));
export const updateStateKey = (ecosystem: string): Key => bytes(prefix(4, ecosystem));
export const updateStatesRange = (): Range => under(prefix(4));
export const outlineKey = (ecosystem: string, id: string): Key => bytes(prefix(5, ecosystem, id));
export const outlinesRange = (ecosystem: string): Range => under(prefix(5, ecosystem));
export const headKey = (ecosystem: string, id: string): Key => bytes(prefix(6, ecosystem, id));
export const affectedRange = (lookupKey: string): Range => under(prefix(7, lookupKey));
export const nameRange = (name: string): Range => under(prefix(8, name.toUpperCase()));

export function affectedKey(lookupKey: string, ecosystem: string, id: string): Key {
  return bytes(prefix(7, lookupKey, ecosystem, id));
}

export function nameKey(name: string, ecosystem: string, id: string): Key {
  return bytes(prefix(8, name.toUpperCase(), ecosystem, id));
}
