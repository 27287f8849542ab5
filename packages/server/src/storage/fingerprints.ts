// Tells a data directory and a metadata store from their copies, unless a copy is physical.

import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { Records } from "./records.ts";

export async function fingerprintsOf(
  records: Pick<Records, "directory" | "sharedBy" | "fingerprint">,
): Promise<{ readonly fingerprint: string; readonly directoryFingerprint: string }> {
  // A copy of a file has a new creation time. A rename, a new mount or a new device number keeps it.
  const format = await stat(join(records.directory.path, "FORMAT"), { bigint: true });
  const directoryFingerprint =
    format.birthtimeNs > 0n ? `created ${format.birthtimeNs}` : `inode ${format.ino}`;
  const fingerprint = records.fingerprint ?? records.sharedBy ?? directoryFingerprint;
  return { fingerprint, directoryFingerprint };
}
