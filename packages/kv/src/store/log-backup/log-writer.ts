// One store's writes to the storage of a task. Calls must not overlap, and one that failed can be repeated.

import { type Env, IoError } from "@sampan/env";
import { earliest, latest, type StoreId, type Timestamp } from "../../core/index.ts";
import type { StreamBackupTaskInfo } from "../../proto/brpb.ts";
import type { LogStorage } from "../backup/storage.ts";
import type { LogBatch } from "./log-batch.ts";
import { readBackupMeta, readCheckpoint, readLogStart } from "./log-bounds.ts";
import {
  type ChainFile,
  checkpointFolder,
  encodeCheckpoint,
  metadataFolder,
  metadataName,
} from "./log-chain.ts";
import { type SealedFile, sealFile } from "./seal-file.ts";
import { openTableList } from "./table-list.ts";
import type { Progress, TaskRecords } from "./task-records.ts";
import { writeWhole } from "./whole-files.ts";

export interface LogWriterDeps {
  readonly storeId: StoreId;
  readonly clusterId: bigint;
  readonly task: StreamBackupTaskInfo;
  readonly records: TaskRecords;
  readonly storage: LogStorage;
}

export interface LogWriter {
  /** Resolves once the commits are durable, and PD has the new end of this store's chain. */
  append(batch: LogBatch, progress: Progress): Promise<void>;
  /** Extends the range that can be restored, if the cluster's checkpoint has advanced. */
  publish(progress: Progress): Promise<void>;
}

interface SealedBatch {
  readonly file: SealedFile;
  readonly schemaCopy: SealedFile | null;
}

const sharing =
  "BR and all stores must see the same directory, such as an NFS mount, or the same bucket";

/** After the signal, a write that had hung changes nothing in PD: another writer may have taken over. */
export async function openLogWriter(
  env: Env,
  deps: LogWriterDeps,
  signal: AbortSignal,
): Promise<LogWriter> {
  const { records, storage, storeId, task } = deps;
  await checkDestination(deps);
  // A task that is started on an existing log continues its chains.
  const stored = await readCheckpoint(storage);
  const sinceTs =
    stored !== null && stored.checkpointTs >= task.startTs ? stored.sinceTs : task.startTs;
  const headsOf = ({ heads }: Progress): ReadonlyMap<StoreId, ChainFile> =>
    new Map([...(stored?.heads ?? []), ...heads].map((file) => [file.storeId, file]));
  const tables = await openTableList(storage, storeId);
  /** A retry writes the same files, so it leaves none behind. */
  const sealed = new WeakMap<LogBatch, SealedBatch>();
  let head = headsOf(await records.progress()).get(storeId) ?? null;
  let publishedTs = latest(task.startTs, (stored?.checkpointTs ?? 0n) - 1n);

  async function seal(batch: LogBatch, floorTs: Timestamp): Promise<SealedBatch> {
    const cipher = task.securityConfig?.plaintextDataKey ?? null;
    const options = { storeId, zstd: storage.zstd, cipher, floorTs };
    const file = await sealFile(env, batch.sections, { ...options, previous: head });
    if (!batch.changesSchema) return { file, schemaCopy: null };
    // BR calls a store, which checks the chains, only for the tables that it knows. So their schemas are
    // also saved outside the chain.
    const schemas = batch.sections.filter(({ tableId }) => tableId === null);
    return { file, schemaCopy: await sealFile(env, schemas, { ...options, previous: null }) };
  }

  async function write({ metadata, path, pieces }: SealedFile, name: string): Promise<void> {
    await writeWhole(storage, path, pieces);
    await writeWhole(storage, name, [metadata]);
  }

  return {
    async append(batch, progress) {
      if (batch.bytes === 0) return;
      await checkDestination(deps);
      await tables.add(batch.sections.flatMap(({ tableId }) => tableId ?? []));
      const files =
        sealed.get(batch) ?? (await seal(batch, latest(task.startTs, progress.publishedTs)));
      sealed.set(batch, files);
      const { file, schemaCopy } = files;
      await write(file, metadataName(file.link));
      if (schemaCopy !== null) {
        await write(schemaCopy, `${metadataFolder}schemas/${schemaCopy.link.digest}.meta`);
      }
      signal.throwIfAborted();
      await records.putHead(file.link);
      head = file.link;
    },
    async publish(progress) {
      const checkpointTs = earliest(progress.flushedTs, task.endTs);
      if (checkpointTs <= publishedTs) return;
      const heads = [...headsOf(progress).values()];
      await checkDestination(deps);
      const newHeads = heads.filter(({ maxTs }) => maxTs > publishedTs);
      if (task.storage?.local != null) await checkShared(storage, newHeads);
      signal.throwIfAborted();
      const content = encodeCheckpoint({ sinceTs, checkpointTs, heads });
      await writeWhole(storage, `${checkpointFolder}${storeId}.ts`, [content]);
      await records.putPublished(checkpointTs);
      publishedTs = checkpointTs;
    },
  };
}

/** Without this, a store would fill its own disk if a directory is not shared or no longer mounted. */
async function checkDestination({ clusterId, storage }: LogWriterDeps): Promise<void> {
  if ((await readBackupMeta(storage))?.clusterId === clusterId) return;
  const cause =
    "the destination lacks the file backupmeta that `br log start` wrote for this cluster";
  throw new IoError("not-found", `${cause}; ${sharing}`);
}

async function checkShared(storage: LogStorage, heads: readonly ChainFile[]): Promise<void> {
  for (const head of heads) {
    if ((await storage.size(metadataName(head))) !== null) continue;
    if (head.maxTs < (await readLogStart(storage))) continue;
    const cause = `the destination lacks the last file that store ${head.storeId} wrote`;
    throw new IoError("not-found", `${cause}; ${sharing}`);
  }
}
