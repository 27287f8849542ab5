// Reads and writes the changed items of the runtime settings.
//
// They are in one record. Release 0.6.0 divides them among three, so a store keeps that form for as long as
// 0.6.0 can open it. The migration `one-configuration` then merges them.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { formatRecord } from "../../meta/format.ts";
import type { Configuration } from "./configuration.core.ts";
import { addedItems, baseItems, extraItems } from "./tables.store.ts";

/** What release 0.6.0 expects in `baseItems` and in `addedItems`. */
const baseNames = `
  auth_mode primary_auth_mode ldap_url ldap_search_dn ldap_base_dn ldap_filter ldap_uid ldap_scope
  ldap_timeout ldap_verify_cert ldap_group_base_dn ldap_group_admin_dn ldap_group_attribute_name
  ldap_group_search_filter ldap_group_search_scope ldap_group_attach_parallel
  ldap_group_membership_attribute oidc_name oidc_endpoint oidc_client_id oidc_scope oidc_user_claim
  oidc_groups_claim oidc_admin_group oidc_group_filter oidc_verify_cert oidc_auto_onboard
  oidc_extra_redirect_parms oidc_logout self_registration project_creation_restriction read_only
  token_expiration session_timeout robot_token_duration robot_name_prefix quota_per_project_enable
  storage_per_project trash_retention notification_enable audit_log_forward_endpoint
  skip_audit_log_database disabled_audit_log_event_types scanner_skip_update_pulltime banner_message
`.split(/\s+/);
const addedNames = ["ldap_start_tls", "ldap_nested_groups", "ldap_primary_group"];

const records = [baseItems, addedItems, extraItems];

function recordIn060(name: string): typeof baseItems {
  if (baseNames.includes(name)) return baseItems;
  return addedNames.includes(name) ? addedItems : extraItems;
}

/** Takes one round trip. The result can have items that only a later release knows. */
export async function readItems(reader: Reader): Promise<Partial<Configuration>> {
  const parts = await Promise.all(records.map((record) => record.get(reader, null)));
  return Object.assign({}, ...parts);
}

/** Always writes the first record, so that concurrent changes conflict. */
export async function putItems(
  transaction: Transaction,
  change: Partial<Configuration>,
): Promise<void> {
  const [stored, format] = await Promise.all([
    readItems(transaction),
    formatRecord.get(transaction, null),
  ]);
  const recordOf = (format?.[0] ?? 0) < 5 ? recordIn060 : () => baseItems;
  const all = Object.entries({ ...stored, ...change });
  for (const record of records) {
    const items = all.filter(([name]) => recordOf(name) === record);
    if (items.length === 0 && record !== baseItems) record.delete(transaction, null);
    else record.put(transaction, null, Object.fromEntries(items));
  }
}
