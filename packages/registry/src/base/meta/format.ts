// The format record, which every start reads first, and its versions.

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import { single } from "./key-formats.ts";
import { versionMax } from "./record-bytes.ts";
import { withSnapshot } from "./snapshot.ts";
import { table } from "./table.ts";
import { raw } from "./value-formats.ts";

/** Its first byte is the version. An unfinished upgrade or restore adds more. */
export const formatRecord = table({
  prefix: "Sv",
  key: single,
  value: raw,
  name: "the format version",
  repair: { advice: "restore a backup" },
});

/**
 * Incremented when the key layout changes so that an older release would damage the data.
 * migrations/format migrates older records.
 *
 * - 2: artifacts by push time, events by project.
 * - 3: references to foreign layers and to the blobs of an index; look-alike user names.
 */
export const formatVersion = 3;

/**
 * The newest format that this release opens, and that of a new installation. The formats after
 * `formatVersion` have its layout, and only keep earlier releases off the store.
 *
 * - 4: refused by 0.4.0.
 * - 5: refused by 0.5.0 and 0.6.0.
 */
export const newestFormat = 5;

/** Leaves a higher format alone, and so also the marker of a restore. */
export async function raiseFormat(transaction: Transaction, format: number): Promise<void> {
  const record = await formatRecord.get(transaction, null);
  if (record?.length === 1 && (record[0] ?? 0) < format)
    formatRecord.put(transaction, null, Uint8Array.of(format));
}

/**
 * The first byte of the format record during a restore (recovery/backup/restore.store.ts). Every
 * release refuses it as a newer format.
 */
export const restoringFormat = 255;

export type FormatFailure = {
  readonly code: "format-newer";
  readonly found: number;
  readonly known: number;
  /** No release writes such a format, so a newer one would not help. */
  readonly isDamaged?: true;
};

/**
 * Returns true if the store already holds a registry. Fails if this release cannot open its format.
 */
export async function isInstalled(store: Store): Promise<Result<boolean, FormatFailure>> {
  return withSnapshot(store, async (snapshot) => {
    const value = await snapshot.get(formatRecord.key(null));
    return value === null ? ok(false) : checkFormat(value);
  });
}

export function checkFormat(value: Uint8Array): Result<boolean, FormatFailure> {
  const found = value[0] ?? 0;
  if (found >= 1 && found <= newestFormat) return ok(true);
  const failure = { code: "format-newer", found, known: newestFormat } as const;
  const isDamaged = found === 0 || (found > versionMax && found !== restoringFormat);
  return err(isDamaged ? { ...failure, isDamaged } : failure);
}
