// How long the groups of an ID token count if no refresh renews it. Only a new installation has a limit
// by default, because the jobs of an older one may use the CLI secret of a user who never signs in.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { parseGroupAge } from "./group-age.core.ts";

export const groupAgeSetting = "oidc-groups-default";
const ageMsDefault = 24 * 60 * 60_000;

export function installGroupAge(transaction: Transaction): void {
  putSetting(transaction, groupAgeSetting, { ageMs: ageMsDefault });
}

/** `chosen` is the value of `oidc_groups_max_age`. */
export async function readGroupAgeMs(reader: Reader, chosen: string): Promise<number> {
  return (
    parseGroupAge(chosen) ??
    (await findSetting<{ readonly ageMs: number }>(reader, groupAgeSetting))?.ageMs ??
    Number.POSITIVE_INFINITY
  );
}
