// The P2P nodes and backups.

import type { RouteObject } from "react-router";

export const clusterRoutes: RouteObject[] = [
  { path: "p2p", lazy: async () => ({ Component: (await import("./p2p-page.tsx")).P2pPage }) },
  {
    path: "backups",
    lazy: async () => ({ Component: (await import("./backups-page.tsx")).BackupsPage }),
  },
];
