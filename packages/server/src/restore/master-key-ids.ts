// The IDs of the master keys that a backup needs, and of those that a key file has.

import { ok, type Result } from "@sampan/env";
import { createMasterKeys } from "@sampan/registry/restore";
import { readMasterKeys } from "../config/master-key-file.ts";

export { masterIdIn } from "@sampan/registry/restore";

export async function readMasterKeyIds(path: string): Promise<Result<string[], string>> {
  const lines = await readMasterKeys(path);
  if (!lines.ok) return lines;
  const keys = await createMasterKeys(async () => lines.value).list();
  return ok(keys.map(({ id }) => id));
}
