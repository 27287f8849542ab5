// Restores raw keys as a table file. They have no versions, so the table simply replaces existing values.

import { encodeRegionKey, type Key } from "../../../core/index.ts";
import type { TableFiles } from "../../../engine/engine.ts";
import { createWriteBatch } from "../../../engine/write-batch.ts";
import type { Context } from "../../../proto/kvrpcpb.ts";
import { Refusal } from "../../backup/own-requests.ts";
import type { Rejected } from "../../commands.ts";
import type { Latches } from "../../latches.ts";
import type { RawRequests } from "../../raw/raw-requests.ts";
import type { RawEntry, RawRows } from "../../raw/raw-rows.ts";
import { keyAfter } from "../../transactional/snapshot-reader.ts";
import type { PairRestoreDeps } from "../restore-pair.ts";
import { entryRowBytes } from "../table-ingest.ts";
import { noTablesAfter, putsOf, tableRowBytesMin } from "../version-tables.ts";

export interface RawTablesDeps extends PairRestoreDeps {
  readonly raw: {
    readonly rows: RawRows;
    readonly latches: Latches;
    readonly requests: RawRequests;
  };
}

/**
 * Restores the first chunks into the default CF, and returns the key after them. Returns null if they must
 * be written as rows.
 */
export async function restoreRawTable(
  deps: RawTablesDeps,
  chunks: AsyncIterable<readonly RawEntry[]>,
): Promise<Key | null> {
  const { raw, regions, scheduler, serveRegion, tableIngest } = deps;
  const { files } = tableIngest;
  // Among transactional keys, each raw key has to be checked.
  if (files === null || scheduler.mixing.mayBeMixed) return null;
  const piece = await tableIngest.withRowMemory(() => buildTable(deps, files, chunks));
  if (piece === null) return null;
  const { first, last, tables } = piece;
  const end = keyAfter(last);
  try {
    const region = regions.held.byKey(encodeRegionKey(regions.coding("raw"), first));
    if (region === null || tables.length === 0) return null;
    const ingest = async (context: Context) =>
      raw.requests.onKeys<Partial<Rejected> | Refusal>(
        { context, cf: "" },
        [first, last],
        (reason) => new Refusal(reason),
        () => {
          // The ingest removes its files, and can outlast the request.
          const request = { context, mode: "raw", tables: tables.splice(0) } as const;
          return raw.latches.holdRange(first, end, () => tableIngest.ingest(request));
        },
      );
    const { regionError } = await serveRegion<Partial<Rejected>>(region, ingest, "raw");
    return regionError === undefined ? end : null;
  } finally {
    await tableIngest.discard(tables);
  }
}

async function buildTable(
  { raw, scheduler }: RawTablesDeps,
  files: TableFiles,
  chunks: AsyncIterable<readonly RawEntry[]>,
) {
  const batch = createWriteBatch();
  let first: Key | null = null;
  let last: Key | null = null;
  for await (const chunk of chunks) {
    for (const entry of chunk) {
      // A file of API V2 can have several versions of a key.
      if (last !== null && Buffer.compare(last, entry.key) >= 0) return null;
      raw.rows.restore(batch, "default", entry);
      first ??= entry.key;
      last = entry.key;
    }
    if (batch.bytes >= entryRowBytes) break;
    await scheduler.env.clock.sleep(0);
  }
  if (first === null || last === null || batch.bytes < tableRowBytesMin) return null;
  const built = files.build("default", putsOf(batch.encoded()));
  return {
    first,
    last,
    tables: await built.then((table) => (table ? [table] : []), noTablesAfter),
  };
}
