// Loads the master keys, and checks them against the store before anything is written to it.

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { checkMasterKey, createMasterKeys, type MasterKeys } from "@sampan/registry";
import type { Config } from "../config/config.ts";
import { followMasterKeyFile } from "../config/master-key-file.ts";

/** The error is one line for the operator. */
export async function openMasterKeys(
  env: Env,
  store: Store,
  { masterKeyFile, masterKeyLost }: Pick<Config, "masterKeyFile" | "masterKeyLost">,
): Promise<Result<MasterKeys, string>> {
  const file = await followMasterKeyFile(env, masterKeyFile);
  if (!file.ok) return file;
  const masters = createMasterKeys(file.value);
  try {
    const checked = await checkMasterKey(env, { store, masters }, masterKeyLost);
    return checked.ok ? ok(masters) : checked;
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return err(`cannot read the stored keys: ${error.message}`);
  }
}
