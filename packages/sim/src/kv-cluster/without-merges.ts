// A planted fault in region merges.

import { type Region, regionRange } from "@sampan/kv/core";
import type { Engine, WriteBatch } from "@sampan/kv/engine";
import { readRegions } from "@sampan/kv/store";
import { changed } from "../kv-node/without.ts";

/** The start of a tombstone in an encoded write batch. The region's ID follows. */
const tombstoneRecord = Buffer.of(0x05, 3, 10, 0x01, 0x62);

/** The planted fault: a merge drops the newest write to the source's first key. */
export function withoutWriteOfMerges(data: Engine): Engine {
  const write = async (batch: WriteBatch, options: { readonly sync: boolean }) => {
    const bytes = batch.encoded();
    const at = bytes.indexOf(tombstoneRecord);
    if (at !== -1) {
      const id = Number(bytes.readBigUInt64BE(at + tombstoneRecord.length));
      const source = (await readRegions(data)).find((region) => region.id === id);
      if (source?.mergingInto !== undefined) await deleteFirstRow(data, batch, source);
    }
    return data.write(batch, options);
  };
  return changed(data, { write });
}

async function deleteFirstRow(data: Engine, batch: WriteBatch, region: Region): Promise<void> {
  for (const family of ["write", "default"] as const) {
    const rows = data.iterate(family, { ...regionRange(region), reverse: false, snapshot: null });
    const hasRow = await rows.next();
    if (hasRow) batch.delete(family, rows.key);
    rows.close();
    if (hasRow) return;
  }
}
