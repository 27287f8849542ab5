// The part of ImportSST with which BR restores. BR asks each of a region's stores to download the
// backup's files, and then asks the leader to ingest them.
//
// The rows travel through Raft, so only the leader needs the files. A download therefore only remembers
// the request, and the ingest checks and reads the file. BR also reports a failed ingest within seconds,
// but retries a failed download for minutes.

import { type Env, IoError } from "@sampan/env";
import { RateLimiter, Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { timestampBytes } from "../../core/index.ts";
import type { SstReader } from "../../engine/sst-files.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import {
  DownloadRequest,
  DownloadRequestType,
  type DownloadResponse,
  type MultiIngestRequest,
  type SSTMeta,
} from "../../proto/import-sstpb.ts";
import { CallRefused } from "../../rpc/handlers.ts";
import { createFileCipher } from "../backup/cipher.ts";
import type { BackupDeps, BackupStorage } from "../backup/storage.ts";
import { clipRange, type KeyRange } from "../regions/region-guard.ts";
import { ingestKeys, type KeyIngest, type KeyRestoreDeps } from "./keys/key-restore.ts";
import { naming } from "./restore-errors.ts";
import { restorePair } from "./restore-pair.ts";
import { ledRange } from "./restore-writer.ts";
import { noRule } from "./restored-rows.ts";
import { type Download, epochError, fileId, uuidBytes } from "./sst-meta.ts";

export interface RestorerDeps extends BackupDeps, KeyRestoreDeps {
  readonly isDiskFull: () => boolean;
}

/** BR downloads a file again if the store has forgotten the request. */
const downloadsBytesMax = 32 * 1024 * 1024;
const downloadTtlMs = 3_600_000;
/** Each ingest keeps a pair of files on the disk. Further ingests wait. */
const ingestsMax = 4;

const writeSuffix = /_write\.sst$/;
const noKey = Buffer.alloc(0);

export class Restorer {
  readonly #env: Env;
  readonly #deps: RestorerDeps;
  /** By UUID. The files of `br restore raw` and `br restore txn` are also here by name. */
  readonly #downloads: BoundedCache<string, Download>;
  readonly #ingests = new Semaphore(ingestsMax);
  #limiter: RateLimiter;

  constructor(env: Env, deps: RestorerDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#downloads = new BoundedCache({
      max: downloadsBytesMax,
      sizeOf: (request) => DownloadRequest.encode(request).length,
      clock: env.clock,
      ttlMs: downloadTtlMs,
    });
    this.#limiter = new RateLimiter(env.clock, null);
  }

  /** Zero sets no limit. */
  setSpeedLimit(bytesPerSecond: number): void {
    this.#limiter = new RateLimiter(this.#env.clock, bytesPerSecond === 0 ? null : bytesPerSecond);
  }

  has(sst: SSTMeta): boolean {
    return this.#downloads.has(fileId(sst));
  }

  download(request: DownloadRequest): Promise<Draft<DownloadResponse>> {
    const { name, requestType, sst } = request;
    return naming(name, async () => {
      if (!request.isRawKv && requestType !== DownloadRequestType.keyspace)
        throw invalid("BR 6.6 or newer is required");
      if (sst?.uuid.length !== uuidBytes || sst.range === null)
        throw invalid("the request has no UUID or range");
      if (!/_(write|default)\.sst$/.test(name)) throw invalid("it is not an SST file of a backup");
      this.#downloads.set(fileId(sst), { ...request, sst });
      if (request.isRawKv) {
        this.#downloads.set(name, { ...request, sst });
        return { range: sst.range, length: sst.length };
      }
      // BR takes these for versions, and removes their timestamps.
      const asVersion = (key: Uint8Array) => Buffer.concat([key], key.length + timestampBytes);
      const range = { start: asVersion(sst.range.start), end: asVersion(sst.range.end) };
      return { range, length: sst.length };
    });
  }

  /** Returns null once all rows are durable on a quorum. */
  async ingest(
    { context, ssts }: MultiIngestRequest,
    signal: AbortSignal,
  ): Promise<Draft<RegionError> | null> {
    const tables = new Map<string, Download>();
    for (const sst of ssts) {
      const download = this.#downloads.get(fileId(sst));
      if (download === undefined)
        return { message: "this store does not have the file; download it again" };
      let error = epochError(download.sst, context);
      if (download.isRawKv) error ??= await this.#ingestKeys({ context, sst, download, signal });
      else tables.set(download.name, download);
      if (error !== null) return error;
    }
    const error = tables.size === 0 ? null : await this.#ingestTables(context, tables, signal);
    if (error === null) for (const sst of ssts) this.#downloads.delete(fileId(sst));
    return error;
  }

  #ingestKeys(
    request: Pick<KeyIngest, "context" | "download" | "signal" | "sst">,
  ): Promise<Draft<RegionError> | null> {
    const { download, signal } = request;
    const ingest: KeyIngest = {
      ...request,
      open: (file) => this.#open(file, signal),
      downloadOf: (name) => this.#downloads.get(name),
      exists: async (name) => {
        const storage = await this.#deps.openStorage(download.storageBackend);
        return (await storage.size(name).finally(() => storage.close())) !== null;
      },
    };
    return this.#inTurn(download.name, signal, () =>
      ingestKeys(this.#env.clock, this.#deps, ingest),
    );
  }

  async #ingestTables(
    context: MultiIngestRequest["context"],
    downloads: ReadonlyMap<string, Download>,
    signal: AbortSignal,
  ): Promise<Draft<RegionError> | null> {
    const region = await ledRange(this.#deps, context);
    if ("regionError" in region) return region.regionError;
    for (const [name, writes] of downloads) {
      if (!writeSuffix.test(name)) {
        if (downloads.has(name.replace(/_default\.sst$/, "_write.sst"))) continue;
        throw new CallRefused(
          "invalid-argument",
          `cannot restore ${name} without its file of write records`,
        );
      }
      const values = downloads.get(name.replace(writeSuffix, "_default.sst")) ?? null;
      const ingestPair = () => this.#ingestPair({ writes, values }, region, signal);
      const error = await this.#inTurn(name, signal, ingestPair);
      // Without the details, BR asks PD for the regions and starts again.
      if (error !== null) return { message: error.message ?? "" };
    }
    return null;
  }

  #inTurn(
    name: string,
    signal: AbortSignal,
    ingest: () => Promise<Draft<RegionError> | null>,
  ): Promise<Draft<RegionError> | null> {
    const unlessFull = async (): Promise<Draft<RegionError> | null> =>
      this.#deps.isDiskFull() ? { message: "cannot restore: the store's disk is full" } : ingest();
    return naming(name, () => this.#ingests.run(1, unlessFull, { signal })).catch(
      (failure: unknown) =>
        signal.aborted ? { message: "the ingest was cancelled" } : Promise.reject(failure),
    );
  }

  async #ingestPair(
    pair: { readonly writes: Download; readonly values: Download | null },
    region: KeyRange,
    signal: AbortSignal,
  ): Promise<Draft<RegionError> | null> {
    const { sst } = pair.writes;
    const rule = pair.writes.rewriteRule ?? noRule;
    const { start = noKey, end = noKey } = sst.range ?? {};
    const isOpen = sst.endKeyExclusive || end.length === 0;
    const range = clipRange(region, [start, isOpen ? end : Buffer.concat([end, Buffer.of(0)])]);
    if (range === null) return null;
    const writes = await this.#open(pair.writes, signal);
    let values: SstReader | null = null;
    try {
      if (pair.values !== null) values = await this.#open(pair.values, signal);
      const restore = { pair: { writes, values }, rule, range, signal };
      return await restorePair(this.#env.clock, this.#deps, restore);
    } finally {
      await Promise.all([writes.close(), values?.close()]);
    }
  }

  #open(download: Download, signal: AbortSignal): Promise<SstReader> {
    const { cipherInfo, name, sst, storageBackend } = download;
    const limiter = this.#limiter;
    async function* decrypted(storage: BackupStorage): AsyncIterable<Uint8Array> {
      const decrypt = createFileCipher(cipherInfo, sst.cipherIv);
      const content = await storage.read(name);
      if (content === null) throw missing();
      for await (const piece of limiter.throttle(content, signal)) {
        signal.throwIfAborted();
        yield decrypt(piece);
      }
    }
    return naming(name, async () => {
      const storage = await this.#deps.openStorage(storageBackend);
      try {
        const bytes = await storage.size(name);
        if (bytes === null) throw missing();
        if (sst.length !== 0n && BigInt(bytes) !== sst.length) {
          throw new IoError("corrupt", `it has ${bytes} bytes instead of ${sst.length}`);
        }
        return await this.#deps.sstFiles.open(decrypted(storage));
      } finally {
        storage.close();
      }
    });
  }
}

function invalid(reason: string): IoError {
  return new IoError("invalid", reason);
}

function missing(): IoError {
  return new IoError(
    "not-found",
    "the file does not exist; every store must see all files of the backup",
  );
}
