// The defaults and minimums of all projects.

import type { RouteObject } from "react-router";

export const policyRoutes: RouteObject[] = [
  {
    path: "policies/:name?",
    lazy: async () => ({ Component: (await import("./policies.tsx")).PoliciesPage }),
  },
];
