// The two ids that tell a destination whose backups it holds. The first backup creates them.

import { IoError } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import { computeDigest, digestHex } from "@sampan/oci/model";
import {
  type ApiBackupOrigin,
  findBlobOwnership,
  json,
  millisecondsOf,
  setting,
  single,
  table,
} from "../../base/index.ts";

export interface Ids {
  /** It is backed up, so a restored registry can go on adding to the same destination. */
  readonly installation: string;
  /** It is not backed up, so the backups of a restored copy differ from the original's. */
  readonly incarnation: string;
}

interface IdRecord {
  readonly id: string;
}

interface Incarnation extends IdRecord, Pick<ApiBackupOrigin, "moved" | "lineage"> {}

/** The list goes into a header of each backup's response. */
const startsMax = 32;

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

/** Creates the IDs that are missing, and adds the backup to the lineage. */
export async function noteBackup(transaction: Transaction, ids: Ids): Promise<void> {
  if ((await installationId.get(transaction, null)) === null) {
    installationId.put(transaction, null, { id: ids.installation });
  }
  const known: Incarnation = (await incarnationId.get(transaction, null)) ?? {
    id: ids.incarnation,
  };
  // Every start replaces the claim on the blobs, so a snapshot that runs has another one than its original.
  const claim = (await findBlobOwnership(transaction))?.current?.id ?? "";
  const start = digestHex(computeDigest(Buffer.from(claim))).slice(0, 8);
  const { starts = [], forgottenMs = 0 } = known.lineage ?? {};
  const timeMs = Math.max(millisecondsOf(transaction.startTs), (starts[0]?.[1] ?? 0) + 1);
  const all = [[start, timeMs] as const, ...starts.filter(([id]) => id !== start)];
  const lineage = {
    starts: all.slice(0, startsMax),
    forgottenMs: all[startsMax]?.[1] ?? forgottenMs,
  };
  incarnationId.put(transaction, null, { ...known, lineage });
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
export async function readIds(reader: Reader): Promise<Ids & Omit<Incarnation, "id">> {
  const installation = await installationId.get(reader, null);
  const incarnation = await incarnationId.get(reader, null);
  if (installation === null || incarnation === null) {
    throw new IoError("corrupt", "the store has a backup hold but no installation id");
  }
  const { id, ...history } = incarnation;
  return { installation: installation.id, incarnation: id, ...history };
}
