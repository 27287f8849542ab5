// The two ids that tell a destination whose backups it holds. The first backup creates them.

import { IoError } from "@sampan/env";
import type { Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import { single } from "../../meta/key-formats.ts";
import { json, setting, table } from "../../meta/table.ts";
import type { ApiBackupOrigin } from "../../schema/index.ts";

export interface Ids {
  /** It is backed up, so a restored registry can go on adding to the same destination. */
  readonly installation: string;
  /** It is not backed up, so the backups of a restored copy differ from the original's. */
  readonly incarnation: string;
}

interface IdRecord {
  readonly id: string;
}

interface Incarnation extends IdRecord, Pick<ApiBackupOrigin, "moved"> {}

/** The next backup creates another, and needs a new destination. The old backups can still be restored. */
export const installationId = setting<IdRecord>("installation-id", {
  name: "the installation's ID in backups",
  repair: "delete",
});

/** The next backup creates another, and never prunes the backups that have the old one. */
export const incarnationId = table({
  prefix: ["backup", 3],
  key: single,
  value: json<Incarnation>(),
  name: "the ID of this copy of the installation in backups",
  repair: "delete",
});

export const restoredFrom = setting<{ readonly backup: string }>("restored-from", {
  name: "the backup that the installation was restored from",
  repair: "delete",
});

export async function putMissingIds(transaction: Transaction, ids: Ids): Promise<void> {
  if ((await installationId.get(transaction, null)) === null) {
    installationId.put(transaction, null, { id: ids.installation });
  }
  if ((await transaction.get(incarnationId.key(null))) === null) {
    incarnationId.put(transaction, null, { id: ids.incarnation });
  }
}

/** Sets the later backups of a store that was moved or copied apart from those that it has made so far. */
export async function renewIncarnation(transaction: Transaction, id: string): Promise<void> {
  const former = await incarnationId.readable.get(transaction, null);
  if (former === null) return;
  const from = former.moved?.from ?? former.id;
  const timeMs = millisecondsOf(transaction.startTs);
  incarnationId.put(transaction, null, { id, moved: { from, timeMs } });
}

/** Call it only after a hold was created. */
export async function readIds(reader: Reader): Promise<Ids & Pick<Incarnation, "moved">> {
  const installation = await installationId.get(reader, null);
  const incarnation = await incarnationId.get(reader, null);
  if (installation === null || incarnation === null) {
    throw new IoError("corrupt", "the store has a backup hold but no installation id");
  }
  const { id, moved } = incarnation;
  return { installation: installation.id, incarnation: id, ...(moved && { moved }) };
}

/** Returns the physical part of a timestamp, in milliseconds since the epoch. */
export function millisecondsOf(timestamp: Timestamp): number {
  return Number(timestamp >> 18n);
}
