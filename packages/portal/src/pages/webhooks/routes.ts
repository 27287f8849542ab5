// A project's webhooks and their deliveries.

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
