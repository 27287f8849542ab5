// What the areas above this one may import. README.md describes the area.

export { createDeltasFeature } from "./deltas/feature.ts";
export { createDeliveryFeatures } from "./features.ts";
export {
  removePolicy as removePreheatPolicy,
  savePolicy as savePreheatPolicy,
} from "./preheat/policies.ts";
export type { Policy as PreheatPolicy } from "./preheat/policy.core.ts";
export type { PreheatSwarm } from "./preheat/provider.ts";
export {
  listInstances,
  listPolicies as listPreheatPolicies,
  preheatJob,
  preheatPolicies,
  scheduleJob,
} from "./preheat/records.store.ts";
export { rulesFor } from "./retention/evaluation.core.ts";
export type { RetentionDeps } from "./retention/feature.ts";
export {
  removePolicy as removeRetentionPolicy,
  savePolicy as saveRetentionPolicy,
  writePolicy,
} from "./retention/policies.ts";
export { apiRule, hasOwnFields, type Policy as RetentionPolicy } from "./retention/policy.core.ts";
export {
  findPolicy,
  retentionJob,
  retentionPolicies,
  scanPolicies,
  vendorOf,
} from "./retention/records.store.ts";
export { parseRules } from "./retention/rules.api.ts";
export * as deliveryTableFiles from "./table-files.ts";
export { hasHealthWebhook } from "./webhooks/consumer.ts";
export type { WebhookOptions } from "./webhooks/feature.ts";
export { hideStoredAddresses, mayHaveAddresses } from "./webhooks/hidden-addresses.ts";
export {
  listPolicies as listWebhooks,
  savePolicy as saveWebhook,
  webhookPolicies,
} from "./webhooks/policies.store.ts";
export { type Policy as Webhook, systemScope } from "./webhooks/policy.core.ts";
