// The webhooks of the system, which have the handlers of a project's under /api/v2.0/system/webhook.

import { type Audit, type Route, type Typed, viaRoute } from "../../access/index.ts";
import { pathParams } from "../../base/index.ts";
import type { deliveryRoutes } from "./deliveries.api.ts";
import {
  audit,
  type policyRoutes,
  systemWebhookPath,
  type WebhookDeps,
  webhookPath,
} from "./policies.api.ts";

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

const stateOfPolicy: Audit = {
  resource: "webhook-policy",
  state: viaRoute("sampanGetSystemWebhook"),
};

/** The system's route for a project's route, if `operations` has one. Only the path's type differs. */
type ForSystem<Of> =
  Of extends Typed<infer Method, `${typeof webhookPath}/policies${infer Rest}`, infer Shape, never>
    ? Rest extends `${string}/tasks`
      ? never
      : Typed<Method, `${typeof systemWebhookPath}/policies${Rest}`, Shape, WebhookDeps>
    : never;

export type SystemWebhookRoute = ForSystem<(typeof policyRoutes | typeof deliveryRoutes)[number]>;

export function systemRoutesOf(routes: readonly Route<WebhookDeps>[]): Route<WebhookDeps>[] {
  return routes.flatMap((route) => {
    const operation = operations[route.operation];
    if (operation === undefined) return [];
    const { project: _, ...properties } = (
      route.schema.params as { properties: { project: object } }
    ).properties;
    const params = pathParams(properties);
    const path = route.path.replace(webhookPath, systemWebhookPath);
    const schema = { ...route.schema, params };
    return {
      ...route,
      operation,
      path,
      access,
      schema,
      ...(route.audit === audit && { audit: stateOfPolicy }),
    };
  });
}
