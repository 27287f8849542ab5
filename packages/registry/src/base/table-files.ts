// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as eventsCursors from "./events/cursors.ts";
export * as eventsEventIndex from "./events/event-index.ts";
export * as eventsExclusions from "./events/exclusions.ts";
export * as eventsSequencerLease from "./events/sequencer-lease.ts";
export * as events from "./events/tables.ts";
export * as jobsRecords from "./jobs/records.store.ts";
export * as metaAges from "./meta/ages/ages.ts";
export * as metaBlobOwnership from "./meta/blob-ownership.ts";
export * as metaCopy from "./meta/copy.ts";
export * as metaDefaultStarts from "./meta/default-starts.ts";
export * as metaEpoch from "./meta/epoch.ts";
export * as metaFormat from "./meta/format.ts";
export * as importedIds from "./meta/imported-ids.store.ts";
export * as metaSettings from "./meta/settings.ts";
export * as metaWriteProbe from "./meta/write-probe.ts";
export * as systemPolicy from "./settings/policies/policy.store.ts";
export * as deletedProjects from "./settings/projects/deleted-projects.store.ts";
export * as routingLocalNames from "./settings/projects/local-names.store.ts";
export * as routingNames from "./settings/projects/names.store.ts";
export * as projects from "./settings/projects/tables.store.ts";
export * as configuration from "./settings/system/tables.store.ts";
