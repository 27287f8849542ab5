// What the simulation and the tests of recovery need to know about the registry's records.

import type { Key } from "@sampan/kv/txn";
import { decodeBlob } from "../../../content/blobs/blob-records.ts";
import { featurePrefix, keyPrefixes } from "../../../meta/keys.ts";
import { hasPrefix } from "../../backup/backup-keys.store.ts";

export { readEpoch } from "../../../meta/epoch.ts";
export { openJournal } from "../../journal/reader.ts";

export function isProcessMark(key: Key): boolean {
  return hasPrefix(key, featurePrefix("epoch", 2));
}

export function isDamageMark(key: Key, value: Uint8Array): boolean {
  return hasPrefix(key, keyPrefixes.blob) && decodeBlob(value).isDamaged === true;
}
