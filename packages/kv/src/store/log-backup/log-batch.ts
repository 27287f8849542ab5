// Collects commits in memory, as the sections of one log file.

import {
  encodeWrite,
  type Key,
  newWrite,
  type RegionId,
  shortValueBytesMax,
  type Timestamp,
  versionKey,
} from "../../core/index.ts";
import type { Change } from "../feed/change-feed.ts";
import { entryBytes, type LogEntry, writeEntry } from "./log-file.ts";

/** The entries of one table, region and column family. A restore sends it to each region that it overlaps. */
export interface Section {
  readonly family: "default" | "write";
  /** Null for TiDB's meta keys, which BR restores by itself. */
  readonly tableId: bigint | null;
  readonly regionId: RegionId;
  /** Only the first `bytes` are in use. */
  buffer: Buffer;
  bytes: number;
  count: number;
  firstKey: Buffer;
  lastKey: Buffer;
  /** These two are of the timestamps in the keys. */
  minTs: Timestamp;
  maxTs: Timestamp;
  minStartTs: Timestamp;
}

const metaPrefix = 0x6d;
/** The prefix of databases, tables and DDL jobs, which are the meta keys that BR restores. */
const schemaPrefix = Buffer.from("mD");
/** BR fails on a short value of 254 bytes or more, and may lengthen one when it rewrites an ID. */
const shortMetaValueBytesMax = 230;
const tableIdEnd = 9;
/** A section's keys retain pooled buffers. Counting them also limits the size of the metadata. */
const sectionOverheadBytes = 8 * 1024;

export class LogBatch {
  readonly #regionOf: (regionKey: Key) => RegionId;
  readonly #sections = new Map<string, Section>();
  /** Approximately the memory in use. */
  bytes = 0;
  changesSchema = false;

  constructor(regionOf: (regionKey: Key) => RegionId) {
    this.#regionOf = regionOf;
  }

  get sections(): readonly Section[] {
    return [...this.#sections.values()];
  }

  add(given: Change): void {
    // BR keeps only the latest long value of a meta key, even if its transaction commits too late.
    const change = given.key[0] === metaPrefix ? { ...given, startTs: given.commitTs } : given;
    const { key, startTs, value } = change;
    const bytesMax = key[0] === metaPrefix ? shortMetaValueBytesMax : shortValueBytesMax;
    const isLong = value !== null && value.length > bytesMax;
    if (isLong) this.#append("default", change, value);
    const write = newWrite(value === null ? "delete" : "put", startTs, isLong ? null : value);
    this.#append("write", change, encodeWrite(write));
    this.changesSchema ||= key[0] === schemaPrefix[0] && key[1] === schemaPrefix[1];
  }

  #append(family: Section["family"], change: Change, value: Uint8Array): void {
    const { startTs } = change;
    const timestamp = family === "write" ? change.commitTs : startTs;
    const key = versionKey(change.key, timestamp).subarray(1);
    const tableId = tableIdOf(change.key);
    const regionId = this.#regionOf(key);
    const id = `${family} ${tableId} ${regionId}`;
    let section = this.#sections.get(id);
    if (section === undefined) {
      section = {
        family,
        tableId,
        regionId,
        buffer: Buffer.alloc(0),
        bytes: 0,
        count: 0,
        firstKey: key,
        lastKey: key,
        minTs: timestamp,
        maxTs: timestamp,
        minStartTs: startTs,
      };
      this.#sections.set(id, section);
      this.bytes += sectionOverheadBytes;
    }
    if (Buffer.compare(key, section.lastKey) > 0) section.lastKey = key;
    else if (Buffer.compare(key, section.firstKey) < 0) section.firstKey = key;
    if (timestamp < section.minTs) section.minTs = timestamp;
    if (timestamp > section.maxTs) section.maxTs = timestamp;
    if (startTs < section.minStartTs) section.minStartTs = startTs;
    this.#write(section, { key, value });
  }

  #write(section: Section, entry: LogEntry): void {
    const { buffer, bytes } = section;
    const needed = bytes + entryBytes(entry);
    if (needed > buffer.length) {
      section.buffer = Buffer.allocUnsafe(Math.max(needed, Math.ceil(1.5 * buffer.length)));
      buffer.copy(section.buffer, 0, 0, bytes);
      this.bytes += section.buffer.length - buffer.length;
    }
    section.bytes = writeEntry(section.buffer, bytes, entry);
    section.count += 1;
  }
}

/** A table's keys start with `t` and its ID, whose sign bit is inverted. No table has the ID 0. */
function tableIdOf(key: Key): bigint | null {
  if (key[0] === metaPrefix) return null;
  if (key.length < tableIdEnd) return 0n;
  return new DataView(key.buffer, key.byteOffset).getBigUint64(1) - 2n ** 63n;
}

export function tablePrefix(tableId: bigint): Buffer {
  const prefix = Buffer.alloc(tableIdEnd, "t");
  prefix.writeBigUInt64BE(tableId + 2n ** 63n, 1);
  return prefix;
}
