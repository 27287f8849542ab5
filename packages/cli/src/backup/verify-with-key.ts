// Verifies a backup, and that the master key file has the key which a restored registry would need.

import {
  describeMissingKey,
  type VerifyOptions,
  type VerifyResult,
  verifyBackup,
} from "@sampan/backup";
import { masterIdIn, readMasterKeyIds } from "@sampan/server/restore/master-key-ids";
import type { Work } from "./with-destination.ts";

export async function verifyWithKey(
  { env, destination, line, signal }: Work,
  options: VerifyOptions,
  keyFile: string | null,
): Promise<VerifyResult> {
  // A backup of release 0.5.0 names its master key only in its records.
  const named = new Set<string>();
  const onItems: VerifyOptions["onItems"] = (items) => {
    for (const item of items) {
      const id = item.type === "record" ? masterIdIn(item) : null;
      if (id !== null) named.add(id);
    }
  };
  const result = await verifyBackup(env, destination, { ...options, onItems }, signal);
  const { origin } = result.backup;
  const [masterKey = origin.masterKey] = named;
  if (masterKey === undefined || origin.kind !== "registry") return result;
  const backup = { ...result.backup, origin: { ...origin, masterKey } };
  if (keyFile === null) {
    line.warn(
      `this backup needs the master key ${masterKey}; to check that you have it, set --master-key-file`,
    );
    return { ...result, backup };
  }
  const ids = await readMasterKeyIds(keyFile);
  const lack = describeMissingKey(backup, ids.ok ? ids.value : []);
  if (lack === null) return { ...result, backup };
  const problems = [ids.ok ? lack : `${lack}: ${ids.error}`, ...result.problems];
  return { ...result, backup, problems, problemCount: result.problemCount + 1 };
}
