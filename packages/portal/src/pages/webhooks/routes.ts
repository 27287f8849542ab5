// The webhooks of a project or of the system, and their deliveries.

import type { RouteObject } from "react-router";

export const webhookTabs: RouteObject[] = [
  {
    path: "webhooks",
    lazy: async () => ({ Component: (await import("./webhooks.tsx")).WebhooksPage }),
  },
  {
    path: "webhooks/:webhook",
    lazy: async () => ({ Component: (await import("./webhook.tsx")).WebhookPage }),
  },
];

export const webhookRoutes: RouteObject[] = [
  {
    lazy: async () => ({ Component: (await import("./webhooks.tsx")).SystemWebhooksLayout }),
    children: webhookTabs,
  },
];
