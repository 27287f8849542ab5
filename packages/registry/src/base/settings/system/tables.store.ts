// The records of the runtime settings. They hold only the items that were changed, so that the others
// follow the program's defaults. A repair therefore sets the items whose default is lax.

import { auditExclusions } from "../../events/exclusions.ts";
import { setting } from "../../meta/table.ts";
import { type Configuration, defaultConfiguration, type SentTexts } from "./configuration.core.ts";
import type { SecretName } from "./login-items.core.ts";

const strictBase = {
  read_only: true,
  project_creation_restriction: "adminonly",
  trash_retention: "365d",
  session_timeout: 5,
  token_expiration: 5,
};
const strictAdded = { ldap_start_tls: true };
/** second-factor/requirement.store.ts says why `second_factor_required` may be lost. */
const strictExtra = {
  anonymous_access: false,
  public_project_restriction: "adminonly",
  oidc_groups_max_age: "1d",
  trash_min_age: "365d",
  audit_pull_retention: "forever",
};

const strictItems = { ...strictBase, ...strictAdded, ...strictExtra };

/** Requests use these settings while a record is damaged, so that a local administrator can repair it. */
export const strictConfiguration: Configuration = { ...defaultConfiguration, ...strictItems };

export const baseItems = setting<Partial<Configuration>>("configuration", {
  name: "the main runtime settings",
  repair({ transaction, nowMs }) {
    // The audit log must keep its entries, because the syslog server is no longer known.
    auditExclusions.put(transaction, null, {
      disabledTypes: [],
      isForwardOnly: false,
      sinceMs: nowMs,
    });
    return strictItems;
  },
});

/** This record and the next exist only in the form of release 0.6.0 (items.store.ts). */
export const addedItems = setting<Partial<Configuration>>("configuration-added", {
  name: "the further runtime settings of LDAP",
  repair: () => strictAdded,
});

export const extraItems = setting<Partial<Configuration>>("configuration-extra", {
  name: "the further runtime settings",
  repair: () => strictExtra,
});

/** An item without a text counts as stored by an earlier release, so no claim name is a path. */
export const sentTexts = setting<SentTexts>("configuration-texts", {
  name: "the runtime settings as they were sent",
  repair: "delete",
});

/** Each secret is encrypted and bound to `url` (configuration-secrets.ts). */
export type SealedSecrets = Partial<
  Record<SecretName, { readonly url: string; readonly sealed: string }>
>;

/** A separate record, so that a `Configuration` never contains a secret. */
export const sealedSecrets = setting<SealedSecrets>("configuration-secrets", {
  name: "ldap_search_password and oidc_client_secret",
  repair: "delete",
});
