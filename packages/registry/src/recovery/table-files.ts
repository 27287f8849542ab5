// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as backupHolds from "./backup/holds.store.ts";
export * as backupOrigin from "./backup/origin.store.ts";
export * as backupSchedule from "./backup/schedule.store.ts";
export * as backupStatus from "./backup/status.store.ts";
export * as clocks from "./clocks/clocks.store.ts";
export * as copies from "./copies/copies.store.ts";
export * as journal from "./journal/tables.store.ts";
export * as lostCommits from "./lost-commits/tables.store.ts";
export * as rebuildMarker from "./rebuild/marker.store.ts";
export * as comparison from "./replay/tables.store.ts";
