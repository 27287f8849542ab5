// A project's preheat policies, and the preheat instances for administrators.

import type { RouteObject } from "react-router";

export const preheatTabs: RouteObject[] = [
  {
    path: "preheat",
    lazy: async () => ({ Component: (await import("./policies.tsx")).PreheatPoliciesPage }),
  },
  {
    path: "preheat/:policy",
    lazy: async () => ({ Component: (await import("./executions.tsx")).PreheatExecutionsPage }),
  },
];

export const preheatRoutes: RouteObject[] = [
  {
    path: "preheat",
    lazy: async () => ({ Component: (await import("./instances.tsx")).PreheatInstancesPage }),
  },
];
