// A project's retention policy.

import type { RouteObject } from "react-router";

export const retentionTabs: RouteObject[] = [
  {
    path: "retention",
    lazy: async () => ({ Component: (await import("./retention.tsx")).RetentionPage }),
  },
];
