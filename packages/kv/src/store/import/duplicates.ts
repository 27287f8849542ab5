// Finds the keys that an import wrote more than once, or wrote over an existing value. TiDB fills a
// unique index in several batches, each with its own timestamp, and relies on this to find violations.
// GC keeps these versions (core/actions/gc.ts). Where it may have removed some, the check fails.

import type { Clock } from "@sampan/env";
import {
  dataRange,
  decodeVersionKey,
  decodeWrite,
  type Key,
  overwrittenMax,
  type Timestamp,
  timestampBytes,
  trimmedFrom,
  versionKey,
  type Write,
} from "../../core/index.ts";
import type { EngineReader, EngineSnapshot } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type {
  DuplicateDetectRequest,
  DuplicateDetectResponse,
  KvPair,
} from "../../proto/import-sstpb.ts";
import type { GcSafePoint } from "../gc-safe-point.ts";
import { clipRange, type RegionGuard } from "../regions/region-guard.ts";
import { walkRows } from "../transactional/row-walk.ts";
import { malformed } from "../transactional/stored-rows.ts";

export interface DuplicatesDeps {
  readonly engine: EngineReader;
  readonly clock: Clock;
  readonly regions: RegionGuard;
  readonly safePoint: Pick<GcSafePoint, "value">;
}

export interface DuplicatesPage extends Draft<DuplicateDetectResponse> {
  /** The key at which the next page starts, if there is one. */
  readonly next?: Key;
}

interface Version {
  readonly key: Key;
  readonly commitTs: Timestamp;
  readonly write: Write;
}

interface Scanned {
  readonly versions: readonly Version[];
  readonly next: Key | null;
  /** True if GC may have removed some duplicates of a key. */
  readonly isIncomplete: boolean;
}

/** A page ends with the key at which it has read this many rows, or found this many versions. */
const rowsPerPage = 50_000;
const versionsPerPage = 256;
/** Beyond these, the request fails. */
const versionsPerKeyMax = 10_000;
const pageBytesMax = 64 * 1024 * 1024;

const indexBuildSource = "internal_lightning_ddl";
const collectedError =
  `cannot check for duplicates: imports overwrote a key ${overwrittenMax} or more times, over a week ` +
  "before the GC safe point; start the index build again, or import into an empty table";

/** Returns the first page of duplicates from `startKey` on: by key, and then newest first. */
export async function findDuplicates(
  deps: DuplicatesDeps,
  request: DuplicateDetectRequest,
): Promise<DuplicatesPage> {
  const { context, endKey, keyOnly, startKey } = request;
  const region = deps.regions.range(context, "transactional", startKey);
  if (!("start" in region)) return { regionError: region };
  const range = clipRange(region, [startKey, endKey]);
  if (range === null) return {};
  const snapshot = deps.engine.snapshot();
  try {
    const rows = { ...dataRange(range.start, range.end), snapshot };
    const { isIncomplete, next, versions } = await scanVersions(deps, rows, request.minCommitTs);
    const isIndexBuild = context?.requestSource === indexBuildSource;
    if (isIncomplete) return { keyError: { message: collectedError } };
    if (versions.length > versionsPerPage + versionsPerKeyMax) {
      return { keyError: { message: `a key has more than ${versionsPerKeyMax} versions` } };
    }
    const pairs: KvPair[] = [];
    let bytes = 0;
    for (const { commitTs, key, write } of versions) {
      const valueKey = versionKey(key, write.startTs);
      const value = keyOnly
        ? Buffer.alloc(0)
        : (write.shortValue ?? (await deps.engine.get("default", valueKey, snapshot)));
      if (value === null) throw malformed(valueKey);
      bytes += key.length + value.length;
      if (bytes > pageBytesMax) {
        return { keyError: { message: `the duplicate values exceed ${pageBytesMax} bytes` } };
      }
      pairs.push({ key, value, commitTs });
    }
    return {
      pairs: isIndexBuild && !keyOnly ? withoutRewrites(pairs) : pairs,
      ...(next !== null && { next }),
    };
  } finally {
    snapshot.release();
  }
}

/**
 * Drops the keys whose versions all have one value. A unique index's value names its row, so these
 * are no violations: TiDB repeated a part of the build, with a new timestamp, after a failure.
 */
function withoutRewrites(pairs: readonly KvPair[]): readonly KvPair[] {
  const nameOf = (key: Key) => Buffer.from(key).toString("latin1");
  const differing = pairs.filter(({ key, value }, at) => {
    const newer = pairs[at - 1];
    if (newer === undefined || Buffer.compare(newer.key, key) !== 0) return false;
    return Buffer.compare(newer.value, value) !== 0;
  });
  const names = new Set(differing.map(({ key }) => nameOf(key)));
  return pairs.filter(({ key }) => names.has(nameOf(key)));
}

/**
 * A key's candidates are its puts after `minCommitTs`, and the value that it had at that time. They
 * are duplicates if there are several.
 */
async function scanVersions(
  deps: DuplicatesDeps,
  range: { readonly lower: Buffer; readonly upper: Buffer; readonly snapshot: EngineSnapshot },
  minCommitTs: Timestamp,
): Promise<Scanned> {
  const versions: Version[] = [];
  let own: Version[] = [];
  let name = "";
  let isPast = false;
  let isIncomplete = false;
  let rows = 0;
  let next: Key | null = null;
  const endKey = (): void => {
    if (own.length > 1) versions.push(...own);
    const above = own.at(-1 - overwrittenMax);
    const from = above === undefined ? null : trimmedFrom(above.write.startTs, above.commitTs);
    isIncomplete ||= from !== null && from <= deps.safePoint.value;
    own = [];
    isPast = false;
  };
  await walkRows(deps, { ...range, family: "write", reverse: false }, (row) => {
    const version = decodeVersionKey(row.key);
    const write = decodeWrite(Buffer.from(row.value));
    if (!version.ok || !write.ok) throw malformed(row.key);
    const { key, timestamp: commitTs } = version.value;
    const rowName = row.key.toString("latin1", 0, row.key.length - timestampBytes);
    rows += 1;
    if (rowName !== name) {
      endKey();
      name = rowName;
      if (rows > rowsPerPage || versions.length >= versionsPerPage) next = Buffer.from(key);
    }
    const { type } = write.value;
    if (next === null && !isPast && (type === "put" || type === "delete")) {
      isPast = commitTs <= minCommitTs;
      if (type === "put") own.push({ key: Buffer.from(key), commitTs, write: write.value });
    }
    return next === null && own.length <= versionsPerPage + versionsPerKeyMax;
  });
  endKey();
  return { versions, next, isIncomplete };
}
