// Webhooks, which send events to HTTP endpoints, Slack and Teams.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { createAddressGuard, type Network } from "../../base/index.ts";
import { createWebhookConsumer } from "./consumer.ts";
import { deliveryRoutes } from "./deliveries.api.ts";
import { policyRoutes } from "./policies.api.ts";
import { watchRobotExpiries } from "./robot-expiry.job.ts";
import { Sender } from "./sender.job.ts";
import { systemRoutesOf } from "./system.api.ts";
import { webhookDropped, webhookStuck } from "./webhooks.health.ts";

export interface WebhookOptions {
  /** The networks that webhooks may reach in addition to public addresses. */
  readonly webhookAllow?: readonly Network[];
}

export function createWebhooksFeature(
  env: Env,
  { store }: { readonly store: Store },
  options: WebhookOptions & { readonly externalUrl: string | null; readonly instance: string },
): Feature {
  const { webhookAllow = [], externalUrl, instance } = options;
  const mayReach = createAddressGuard(webhookAllow);
  const sender = new Sender(env, { store, mayReach }, instance);
  const { dropped } = sender;
  const { wake } = sender.loop;
  const routes = [...policyRoutes, ...deliveryRoutes];
  return {
    routes: withDeps({ mayReach, wake }, [...routes, ...systemRoutesOf(routes)]),
    consumers: [createWebhookConsumer(env, { externalUrl, dropped, wake })],
    healthChecks: bindChecks({ env, store }, [webhookStuck, webhookDropped]),
    loops: [sender.loop, watchRobotExpiries(env, store)],
  };
}
