// Builds the tables for the next rows of a pair of backup files. RocksDB does that on another thread
// (native/table_rewrite.h), and other engines get the same rows from here.

import { restoreVersion } from "../../core/actions/restore.ts";
import {
  encodeWrite,
  newWrite,
  putCommitted,
  type Timestamp,
  writtenKeyBytesMax,
} from "../../core/index.ts";
import { encodeInvertedTimestamp } from "../../core/timestamp.ts";
import type { StagedTable, TableFiles } from "../../engine/engine.ts";
import type { RewriteRule } from "../../proto/import-sstpb.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { type FilePair, lowerInFiles, readRestoredRows } from "./restored-rows.ts";
import { entryRowBytes } from "./table-ingest.ts";
import { VersionRows } from "./version-tables.ts";

export interface RestoreSource {
  readonly pair: FilePair;
  readonly rule: RewriteRule;
  /** The new keys to restore. */
  readonly range: KeyRange;
}

export interface TableTimes {
  /** The timestamp of all rows, or null if they keep their own. */
  readonly commitTs: Timestamp | null;
  readonly safePoint: Timestamp;
}

const none = Buffer.alloc(0);
const noVersion = { found: null, hints: [] };

/**
 * The tables have the first rows of the range, as many as suit one Raft entry. They end before a deletion,
 * so there may be none. The table of write records comes first.
 */
export async function buildRestoredTables(
  files: TableFiles,
  source: RestoreSource,
  times: TableTimes,
): Promise<StagedTable[]> {
  const { pair, range, rule } = source;
  const lower = lowerInFiles(rule, range.start);
  if (lower === null) return [];
  if (files.rewrite === undefined) return (await collectRows(source, times)).build(files);
  const { commitTs, safePoint } = times;
  const put = newWrite("put", commitTs ?? 0n, null);
  const recordStart = encodeWrite(put);
  const restoredAbove = encodeWrite({ ...put, restoredAbove: safePoint });
  return files.rewrite(pair, {
    lower,
    end: range.end ?? none,
    oldPrefix: rule.oldKeyPrefix,
    newPrefix: rule.newKeyPrefix,
    version: commitTs === null ? none : encodeInvertedTimestamp(commitTs),
    recordStart,
    recordEnd: commitTs === null ? restoredAbove.subarray(recordStart.length) : none,
    rowBytesMax: entryRowBytes,
    keyBytesMax: writtenKeyBytesMax,
  });
}

async function collectRows(
  { pair, range, rule }: RestoreSource,
  { commitTs, safePoint }: TableTimes,
): Promise<VersionRows> {
  const rows = new VersionRows();
  for await (const chunk of readRestoredRows(pair, rule, range)) {
    for (const row of chunk) {
      if (row.value === null || rows.bytes + row.value.length > entryRowBytes) return rows;
      rows.add(
        commitTs === null
          ? restoreVersion(row, noVersion, { safePoint, now: 0n })
          : putCommitted(row.key, commitTs, row.value),
      );
    }
  }
  return rows;
}
