// Reads the setting `second_factor_required` for a password login.

import type { Reader } from "@sampan/kv/txn";
import { isUnreadable } from "../../meta/record-bytes.ts";
import { readExtraItem } from "../configuration/configuration.store.ts";

/**
 * A damaged record requires nothing, so that an administrator can log in to repair it. That gives no
 * access: the setting affects only accounts whose password is enough to set up a factor.
 */
export function readRequirement(reader: Reader): Promise<string> {
  return readExtraItem(reader, "second_factor_required").catch((error: unknown) => {
    if (!isUnreadable(error)) throw error;
    return "none";
  });
}
