// The P2P nodes, the key-value store and backups.

import type { RouteObject } from "react-router";

export const clusterRoutes: RouteObject[] = [
  { path: "p2p", lazy: async () => ({ Component: (await import("./p2p-page.tsx")).P2pPage }) },
  {
    path: "store",
    lazy: async () => ({ Component: (await import("./store-page.tsx")).StorePage }),
  },
  {
    path: "backups",
    lazy: async () => ({ Component: (await import("./backups-page.tsx")).BackupsPage }),
  },
];
