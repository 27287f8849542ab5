// The registry's migrations, in the order in which they run. Append new ones. Each runs once, so no other
// code needs to know which release wrote a record.
//
// A change of the key layout raises the format version instead, which needs a full stop. Its steps are in
// format/upgrade.store.ts, and run before these.

import type { Transaction } from "@sampan/kv/txn";
import {
  closeEmptiedSignerLists,
  startDefaultPeriods,
  writeOutPolicies,
} from "./defaults.store.ts";
import { doneMigrations, type Migration } from "./migration.store.ts";
import {
  deleteUnusedRecords,
  excludeOldReleases,
  excludePreviousRelease,
  mergeConfiguration,
  repairListIndex,
} from "./releases.store.ts";
import {
  addOverrides,
  aliasReplicationSources,
  holdMirroredHosts,
  keepStandIns,
  recordMirroredNames,
} from "./routing.store.ts";

/** These run before the first request. Registries of the previous release may be serving meanwhile. */
export const startMigrations: readonly Migration[] = [
  excludeOldReleases,
  addOverrides,
  recordMirroredNames,
  holdMirroredHosts,
  keepStandIns,
  aliasReplicationSources,
  startDefaultPeriods,
  writeOutPolicies,
  closeEmptiedSignerLists,
];

/** These are not safe beside the previous release, so they wait until none of its registries runs. */
export const deferredMigrations: readonly Migration[] = [
  excludePreviousRelease,
  mergeConfiguration,
  deleteUnusedRecords,
  repairListIndex,
];

/** Runs in the transaction that creates an installation, which has nothing to migrate. */
export function skipMigrations(transaction: Transaction): void {
  for (const { name } of [...startMigrations, ...deferredMigrations])
    doneMigrations.put(transaction, name, true);
}
