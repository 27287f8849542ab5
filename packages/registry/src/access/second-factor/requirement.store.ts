// Reads the setting `second_factor_required` for a password login.

import type { Reader } from "@sampan/kv/txn";
import { ignoreUnreadable, readConfiguration } from "../../base/index.ts";

/**
 * A damaged record requires nothing, so that an administrator can log in to repair it. That gives no
 * access: the setting affects only accounts whose password is enough to set up a factor.
 */
export async function readRequirement(reader: Reader): Promise<string> {
  const configuration = await readConfiguration(reader).catch(ignoreUnreadable);
  return configuration?.second_factor_required ?? "none";
}
