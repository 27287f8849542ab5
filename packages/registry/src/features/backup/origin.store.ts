// The two ids that tell a destination whose backups it holds. The first backup creates them.

import { IoError } from "@sampan/env";
import type { Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { incarnationKey } from "./backup-keys.store.ts";

export interface Ids {
  /** It is backed up, so a restored registry can go on adding to the same destination. */
  readonly installation: string;
  /** It is not backed up, so the backups of a restored copy differ from the original's. */
  readonly incarnation: string;
}

interface IdRecord {
  readonly id: string;
}

const installationSetting = "installation-id";
const incarnationVersion = 1;

export async function putMissingIds(transaction: Transaction, ids: Ids): Promise<void> {
  if ((await findSetting(transaction, installationSetting)) === null) {
    putSetting(transaction, installationSetting, { id: ids.installation });
  }
  if ((await transaction.get(incarnationKey())) === null) {
    transaction.put(incarnationKey(), encodeJson(incarnationVersion, { id: ids.incarnation }));
  }
}

/** Call it only after a hold was created. */
export async function readIds(reader: Reader): Promise<Ids> {
  const installation = await findSetting<IdRecord>(reader, installationSetting);
  const incarnation = await reader.get(incarnationKey());
  if (installation === null || incarnation === null) {
    throw new IoError("corrupt", "the store has a backup hold but no installation id");
  }
  return {
    installation: installation.id,
    incarnation: decodeJson<IdRecord>(incarnation, incarnationVersion).id,
  };
}

/** Returns the physical part of a timestamp, in milliseconds since the epoch. */
export function millisecondsOf(timestamp: Timestamp): number {
  return Number(timestamp >> 18n);
}
