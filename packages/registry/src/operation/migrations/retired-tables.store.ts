// The records by which release 0.6.0 and earlier ones told new installations from upgraded ones. Only
// migrations read them. They stay in the store, because a registry of 0.6.0 may share it.

import { empty, raw, setting, single, table } from "../../base/index.ts";

export const overridesMigrated = table({
  prefix: ["routing", 4],
  key: single,
  value: empty,
  name: "the migration of overrides",
  repair: "delete",
});

/** Without it, every project answered for every host. */
export const declaredHosts = table({
  prefix: ["routing", 6],
  key: single,
  value: raw,
  name: "the rule that hosts must be declared",
  repair: "delete",
});

export const finalRefusals = table({
  prefix: ["routing", 9],
  key: single,
  value: empty,
  name: "the rule that an upstream's refusal is final",
  repair: "delete",
});

/** Without it, the default was `forever`. */
export const pullDefault = setting<object>("audit-pull-default", {
  name: "the former default of audit_pull_retention",
  repair: "delete",
});

/** Without it, the default was `forever`. */
export const groupAgeDefault = setting<object>("oidc-groups-default", {
  name: "the former default of oidc_groups_max_age",
  repair: "delete",
});
