// Ingests one file of `br restore raw` or `br restore txn` into one region. The backup's keys replace
// those of the cluster, and other keys stay.
//
// BR ingests each file alone, in any order. A transaction's long values are therefore written with
// their write records, and the ingest of the values' own file does nothing.

import { type Clock, IoError } from "@sampan/env";
import {
  type ApiVersion,
  dataKey,
  encodeRegionKey,
  type Key,
  type Region,
  regionRange,
} from "../../../core/index.ts";
import type { SstReader } from "../../../engine/sst-files.ts";
import type { Draft } from "../../../proto/codec.ts";
import type { RegionError } from "../../../proto/errorpb.ts";
import type { SSTMeta } from "../../../proto/import-sstpb.ts";
import { APIVersion, type Context } from "../../../proto/kvrpcpb.ts";
import { isEncrypted } from "../../backup/cipher.ts";
import { Refusal, wireApiVersions } from "../../backup/own-requests.ts";
import { defaultChecks, type Rejected } from "../../commands.ts";
import type { Dispatcher } from "../../dispatch.ts";
import type { RestoreRaw } from "../../raw/raw-writes.ts";
import { clipRange, type KeyRange } from "../../regions/region-guard.ts";
import { regionErrorToWire } from "../../regions/region-message.ts";
import { restorePair } from "../restore-pair.ts";
import { restoreInPieces, writeByRegion } from "../restore-writer.ts";
import { noRule, type RestoredRow } from "../restored-rows.ts";
import type { Download } from "../sst-meta.ts";
import { hasLongValues, hasWriteRecords } from "./file-kind.ts";
import { readRawFile } from "./raw-file.ts";
import { type RawTablesDeps, restoreRawTable } from "./raw-tables.ts";

export interface KeyRestoreDeps extends RawTablesDeps {
  readonly apiVersion: ApiVersion;
  readonly dispatcher: Dispatcher;
  readonly raw: RawTablesDeps["raw"] & { readonly restore: RestoreRaw };
}

export interface KeyIngest {
  readonly context: Context | null;
  /** The file as the ingest describes it. Only this one has the backup's API version. */
  readonly sst: SSTMeta;
  readonly download: Download;
  readonly signal: AbortSignal;
  open(download: Download): Promise<SstReader>;
  /** Returns whether the backup has this file. */
  exists(name: string): Promise<boolean>;
  /** Returns BR's last request for this file, if the store has received one. */
  downloadOf(name: string): Download | undefined;
}

interface OpenIngest extends KeyIngest {
  readonly region: Region;
  readonly file: SstReader;
}

/** BR retries after a region error. */
type Outcome = Promise<Draft<RegionError> | null>;

const noKey = Buffer.alloc(0);

/** Returns null once the rows are durable on a quorum. Throws `IoError`. */
export async function ingestKeys(clock: Clock, deps: KeyRestoreDeps, ingest: KeyIngest): Outcome {
  const { context, download } = ingest;
  checkApiVersion(deps.apiVersion, ingest.sst);
  const locate = () => deps.regions.locate(context, "data");
  const region = await deps.dispatcher.serve(defaultChecks, { context }, locate);
  if ("regionError" in region) return region.regionError;
  if ("code" in region) return regionErrorToWire(region);

  const writesName = nameIn("write", download);
  const cf = download.name === writesName ? "write" : "default";
  // A raw backup has only one column family.
  if (cf === "default" && (await ingest.exists(writesName))) return null;
  const file = await ingest.open(download);
  try {
    if (cf === "write" && (await hasWriteRecords(file))) {
      return await ingestTransactions(clock, deps, { ...ingest, region, file });
    }
    // As raw keys, such values would keep the repaired backup out of an API V1 cluster.
    if (cf === "default" && deps.apiVersion === "v1" && (await hasLongValues(file))) {
      throw new IoError(
        "not-found",
        `it has values of transactions, but ${writesName} does not exist`,
      );
    }
    return await ingestRaw(clock, deps, { ...ingest, region, file }, cf);
  } finally {
    await file.close();
  }
}

/** Each version stores keys or values in its own form, which a file does not name. */
function checkApiVersion(own: ApiVersion, { apiVersion }: SSTMeta): void {
  if (apiVersion === wireApiVersions[own]) return;
  const [name = apiVersion] =
    Object.entries(wireApiVersions).find(([, wire]) => wire === apiVersion) ?? [];
  throw new IoError("invalid", `the backup needs a cluster with --api-version ${name}, not ${own}`);
}

async function ingestTransactions(clock: Clock, deps: KeyRestoreDeps, ingest: OpenIngest): Outcome {
  const { download, file: writes, region, signal } = ingest;
  const range = await deps.serveRegion<KeyRange | Rejected>(region, async (context) => {
    const whole = deps.regions.range(context, "transactional", noKey);
    return "start" in whole ? whole : { regionError: whole };
  });
  if ("regionError" in range) return range.regionError;

  const name = nameIn("default", download);
  let valuesDownload = ingest.downloadOf(name);
  if (valuesDownload === undefined && (await ingest.exists(name))) {
    // The file's IV comes only with its own request.
    if (isEncrypted(download.cipherInfo)) return { message: `BR has not sent ${name} yet` };
    valuesDownload = { ...download, name, sst: { ...download.sst, length: 0n } };
  }
  // That request may be from an earlier restore, with another location or key.
  const values = valuesDownload
    ? await ingest.open({ ...download, name, sst: valuesDownload.sst })
    : null;
  try {
    const checkRows = (rows: readonly RestoredRow[]) => checkUnlocked(deps, rows);
    const restore = { pair: { writes, values }, rule: noRule, range, signal, checkRows };
    const error = await restorePair(clock, deps, restore);
    return error && { message: error.message ?? "" };
  } finally {
    await values?.close();
  }
}

/** The transaction of a lock could still commit, and replace the restored value. */
async function checkUnlocked(
  { scheduler }: KeyRestoreDeps,
  rows: readonly RestoredRow[],
): Promise<void> {
  const keys = rows.map(({ key }) => dataKey(key));
  const locks = await scheduler.engine.getMany("lock", keys, null);
  const locked = rows.find((_, index) => locks[index] !== null);
  if (locked === undefined) return;
  const key = Buffer.from(locked.key).toString("hex");
  const remedy = "stop the clients, delete the key to resolve its lock, and restore again";
  throw new IoError("refused", `the key ${key} is locked; ${remedy}`);
}

async function ingestRaw(
  clock: Clock,
  deps: KeyRestoreDeps,
  ingest: OpenIngest,
  cf: string,
): Outcome {
  const {
    download: { sst },
    file,
    region,
    signal,
  } = ingest;
  // TiDB's BR would look up the regions by keys that are not encoded, and silently miss some. Unlike
  // tikv-br, it names no version in a download.
  if (deps.apiVersion === "v2" && sst.apiVersion !== APIVersion.v2) {
    throw new IoError("invalid", "TiDB's BR does not support the raw keys of API V2");
  }
  // Only an end that the user gave is exclusive. Any other stands for the end of the region.
  const { start = noKey, end = noKey } = sst.range ?? {};
  const whole = { start: region.startKey, end: region.endKey };
  const range = clipRange(whole, [start, sst.endKeyExclusive ? end : noKey]);
  if (range === null) return null;
  const readRows = (from: Key | null) => {
    const startKey =
      from === null ? range.start : encodeRegionKey(deps.regions.coding("raw"), from);
    return readRawFile(file, deps.apiVersion, regionRange({ startKey, endKey: range.end }));
  };
  const error = await restoreInPieces(signal, {
    writeTables: async (from) => (cf === "default" ? restoreRawTable(deps, readRows(from)) : null),
    readRows,
    writeRows: (rows) =>
      writeByRegion(clock, { ...deps, mode: "raw" }, rows, async (context, inside) => {
        const response = await deps.raw.restore({ context, cf }, inside);
        return response.error === undefined ? response : new Refusal(response.error);
      }),
  });
  return error && { message: error.message ?? "" };
}

function nameIn(cf: "default" | "write", { name }: Download): string {
  return name.replace(/_(write|default)\.sst$/, `_${cf}.sst`);
}
