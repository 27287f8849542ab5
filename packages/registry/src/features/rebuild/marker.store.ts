// Marks a store that a rebuild is filling from nothing. No registry starts on it until that has finished.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { formatKey, settingKey } from "../../meta/keys.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";

const setting = "rebuilding";

export async function isRebuilding(reader: Reader): Promise<boolean> {
  return (await findSetting(reader, setting)) !== null;
}

/** Returns true if the store is empty, or was when an interrupted rebuild began. */
export async function markIfEmpty(transaction: Transaction): Promise<boolean> {
  if ((await transaction.get(formatKey())) !== null) return isRebuilding(transaction);
  await transaction.lock([formatKey()]);
  putSetting(transaction, setting, {});
  return true;
}

export function removeMarker(transaction: Transaction): void {
  transaction.delete(settingKey(setting));
}
