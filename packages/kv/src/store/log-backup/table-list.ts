// Makes sure that a restore checks the log. A store learns of a log only when BR asks it to apply a section,
// and the missing files may be the only ones with rows. So one more metadata file lists an empty section
// for each table that the store has logged. It spans all time, so a truncation keeps it.

import { type StoreId, timestampMax, versionKey } from "../../core/index.ts";
import { FileType, Metadata, MetaVersion } from "../../proto/brpb.ts";
import type { LogStorage } from "../backup/storage.ts";
import { tablePrefix } from "./log-batch.ts";
import { metadataBytesMax } from "./log-bounds.ts";
import { metadataFolder } from "./log-chain.ts";
import { sha256Of } from "./log-file.ts";
import { readWhole, writeWhole } from "./whole-files.ts";

/** At the limit, the tables that were written longest ago are dropped. */
const tablesMax = 4_096;
const allTime = { minTs: 1n, maxTs: timestampMax };

export interface TableList {
  /** Writes the list if one of the tables is new. */
  add(tableIds: readonly bigint[]): Promise<void>;
}

export async function openTableList(storage: LogStorage, storeId: StoreId): Promise<TableList> {
  const name = `${metadataFolder}tables/${storeId}.meta`;
  const path = `v1/tables/${storeId}.empty`;
  const stored = Metadata.decode(
    (await readWhole(storage, name, metadataBytesMax)) ?? Buffer.alloc(0),
  );
  const sections = stored.ok ? (stored.value.fileGroups[0]?.dataFilesInfo ?? []) : [];
  let listed = sections.map(({ tableId }) => tableId);

  async function write(tableIds: readonly bigint[]): Promise<void> {
    const empty = {
      ...allTime,
      sha256: sha256Of(Buffer.alloc(0)),
      cf: "write",
      type: FileType.put,
    };
    const dataFilesInfo = tableIds.map((tableId) => {
      const key = versionKey(Buffer.concat([tablePrefix(tableId), Buffer.from("_r")]), 0n).subarray(
        1,
      );
      return { ...empty, tableId, startKey: key, endKey: key };
    });
    const fileGroups = [{ ...allTime, path, dataFilesInfo }];
    const metadata = {
      ...allTime,
      storeId: BigInt(storeId),
      fileGroups,
      metaVersion: MetaVersion.v2,
    };
    await writeWhole(storage, path, []);
    await writeWhole(storage, name, [Metadata.encode(metadata)]);
  }

  return {
    async add(tableIds) {
      const all = [...new Set([...tableIds, ...listed])];
      const kept = all.slice(0, tablesMax);
      if (all.length > listed.length) await write(kept);
      listed = kept;
    },
  };
}
