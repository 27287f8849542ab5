// How long the groups of an ID token count if no refresh renews it. Only a new installation has a limit
// by default, because the jobs of an older one may use the CLI secret of a user who never signs in.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { setting } from "../../meta/table.ts";
import { parseGroupAge } from "./group-age.core.ts";

const ageMsDefault = 24 * 60 * 60_000;

export const defaultGroupAge = setting<{ readonly ageMs: number }>("oidc-groups-default", {
  name: "the default of oidc_groups_max_age",
  repair: () => ({ ageMs: ageMsDefault }),
});

export function installGroupAge(transaction: Transaction): void {
  defaultGroupAge.put(transaction, null, { ageMs: ageMsDefault });
}

/** `chosen` is the value of `oidc_groups_max_age`. */
export async function readGroupAgeMs(reader: Reader, chosen: string): Promise<number> {
  return (
    parseGroupAge(chosen) ??
    (await defaultGroupAge.get(reader, null))?.ageMs ??
    Number.POSITIVE_INFINITY
  );
}
