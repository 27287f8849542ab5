// The webhooks of the system, which have the handlers of a project's under /api/v2.0/system/webhook.

import type { Route } from "../../management/route.ts";
import { systemWebhookPath, type WebhookDeps, webhookPath } from "./policies.api.ts";

const operations: Readonly<Record<string, string>> = {
  ListWebhookPoliciesOfProject: "sampanListSystemWebhooks",
  CreateWebhookPolicyOfProject: "sampanCreateSystemWebhook",
  GetWebhookPolicyOfProject: "sampanGetSystemWebhook",
  UpdateWebhookPolicyOfProject: "sampanUpdateSystemWebhook",
  DeleteWebhookPolicyOfProject: "sampanDeleteSystemWebhook",
  ListExecutionsOfWebhookPolicy: "sampanListSystemWebhookDeliveries",
  GetLogsOfWebhookTask: "sampanGetSystemWebhookLog",
  sampanRedeliverWebhook: "sampanRedeliverSystemWebhook",
  sampanStopWebhookDelivery: "sampanStopSystemWebhookDelivery",
};

/** Their deliveries show every project's events, so reading them needs an administrator too. */
const access = { system: "configuration:update" } as const;

export function systemRoutesOf(routes: readonly Route<WebhookDeps>[]): Route<WebhookDeps>[] {
  return routes.flatMap((route) => {
    const operation = operations[route.operation];
    if (operation === undefined) return [];
    const { project: _, ...properties } = (
      route.schema.params as { properties: { project: object } }
    ).properties;
    const params = { type: "object", required: Object.keys(properties), properties };
    const path = route.path.replace(webhookPath, systemWebhookPath);
    return { ...route, operation, path, access, schema: { ...route.schema, params } };
  });
}
