// The API explorer. The second path is Harbor's.

import type { RouteObject } from "react-router";

export const explorerRoutes: RouteObject[] = ["explorer", "devcenter-api-2.0"].map((path) => ({
  path,
  lazy: async () => ({ Component: (await import("./explorer.tsx")).ExplorerPage }),
}));
