// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as preheatRecords from "./preheat/records.store.ts";
export * as retentionRecords from "./retention/records.store.ts";
export * as webhooksPace from "./webhooks/pace.store.ts";
export * as webhooksPolicies from "./webhooks/policies.store.ts";
export * as webhooksQueues from "./webhooks/queues.store.ts";
