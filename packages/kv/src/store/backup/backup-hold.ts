// Holds the GC safe point for `br backup txn`. BR does that itself only for TiDB's tables.

import { type Env, errorMessage } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { BackupRequest } from "../../proto/brpb.ts";
import type { PlacementDriver } from "../placement.ts";

/** The stores share one barrier, which must last between BR's requests, so it only expires. */
const holdMs = 5 * 60_000;
const intervalMs = 60_000;
/** A table's ID follows the `t`, which may be in a keyspace. */
const tableKey = /^(x...)?t\x80/s;

/** Renews the hold until the signal is aborted. If it fails, the backup fails only once GC passes it. */
export async function holdForBackup(
  env: Env,
  { restores }: Pick<PlacementDriver, "restores">,
  request: BackupRequest,
  signal: AbortSignal,
): Promise<void> {
  const { endVersion, isRawKv, subRanges } = request;
  const { startKey } = subRanges[0] ?? request;
  if (isRawKv || tableKey.test(Buffer.from(startKey).toString("latin1"))) return;
  const run = async (): Promise<void> => {
    await restores
      ?.holdSafePoint(`br-backup-txn-${endVersion}`, holdMs, endVersion)
      .catch((error: unknown) => {
        env.log.warn("cannot hold the GC safe point for a backup", { error: errorMessage(error) });
      });
  };
  await runPeriodically(env.clock, { intervalMs, run }, signal);
}
