// Reads a whole backup before a restore writes anything. That checks every chunk, and finds what the
// backup needs of its target.

import type { BackupReader } from "@sampan/backup";
import { IoError } from "@sampan/env";
import type { KeyMode } from "../core/index.ts";
import {
  type ClusterRecord,
  decodeCluster,
  decodeRow,
  modeOfRow,
  recordFormat,
} from "./records.ts";

const regionBytesDefault = 64 * 2 ** 20;
const regionKeysMax = 640_000;
/** At this number, every second key is dropped. The stores split the larger regions as they fill. */
const splitKeysMax = 8_192;

export interface RestorePlan extends ClusterRecord {
  readonly keys: Readonly<Record<KeyMode, number>>;
  /** The keys that are not restored, because an API V1 cluster takes only one kind. */
  readonly omitted?: { readonly mode: KeyMode; readonly keys: number };
  readonly hasTtl: boolean;
  readonly splitKeys: Readonly<Record<KeyMode, readonly Uint8Array[]>>;
}

export function checkOrigin({ backup: { id, origin } }: BackupReader): void {
  if (origin.kind !== "kv") {
    const remedy = "restore it with `sampan backup restore`";
    throw new IoError("refused", `backup ${id} is of a registry, not of a KV cluster; ${remedy}`);
  }
  if (origin.recordFormat > recordFormat) {
    const remedy = `restore it with Sampan ${origin.version} or later`;
    throw new IoError("newer-format", `backup ${id} has a newer record format; ${remedy}`);
  }
}

export async function planRestore(
  reader: BackupReader,
  options: { readonly regionBytes?: number | undefined; onRead(records: number): void },
  signal: AbortSignal,
): Promise<RestorePlan> {
  const { regionBytes = regionBytesDefault } = options;
  let cluster: ClusterRecord | null = null;
  let hasTtl = false;
  const keys = { transactional: 0, raw: 0 };
  const splitKeys: Record<KeyMode, Uint8Array[]> = { transactional: [], raw: [] };
  let scale = 1;
  let region = { bytes: 0, keys: 0 };
  for await (const items of reader.items()) {
    signal.throwIfAborted();
    for (const item of items) {
      if (item.type === "file") cluster = decodeCluster(item);
      if (item.type !== "record") continue;
      const row = decodeRow(item);
      const { key, value, expiresAtS } = row;
      const mode = modeOfRow(row);
      keys[mode] += 1;
      hasTtl ||= expiresAtS !== 0n;
      if (region.bytes >= regionBytes * scale || region.keys >= regionKeysMax * scale) {
        // The copy does not pin the chunk.
        splitKeys[mode].push(Buffer.from(key));
        region = { bytes: 0, keys: 0 };
        if (splitKeys[mode].length === splitKeysMax) {
          splitKeys[mode] = splitKeys[mode].filter((_, index) => index % 2 === 1);
          scale *= 2;
        }
      }
      region.bytes += key.length + value.length;
      region.keys += 1;
    }
    options.onRead(keys.transactional + keys.raw);
  }
  if (cluster === null) {
    const message = `backup ${reader.backup.id} does not describe its cluster; use another backup`;
    throw new IoError("corrupt", message);
  }
  return { ...cluster, keys, hasTtl, splitKeys };
}

/** Narrows the plan to the wanted kind of keys, or else to the main kind of a backup that has two. */
export function selectKind(plan: RestorePlan, wanted: KeyMode | undefined): RestorePlan {
  if (wanted !== undefined && (plan.apiVersion === "v2" || plan.keys[wanted] === 0)) {
    const why = plan.apiVersion === "v2" ? "is of API V2" : `has no ${wanted} keys`;
    throw new IoError("refused", `the backup ${why}; leave out --txn and --raw`);
  }
  const kept = wanted ?? plan.mainMode;
  if (kept === undefined || plan.keys.raw === 0 || plan.keys.transactional === 0) return plan;
  const mode = kept === "raw" ? "transactional" : "raw";
  return {
    ...plan,
    keys: { ...plan.keys, [mode]: 0 },
    splitKeys: { ...plan.splitKeys, [mode]: [] },
    omitted: { mode, keys: plan.keys[mode] },
  };
}
