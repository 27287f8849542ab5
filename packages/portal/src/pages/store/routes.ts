// The key-value store: its stores and moves, the heat map, and the times that a backup can restore.

import type { RouteObject } from "react-router";

export const storeRoutes: RouteObject[] = [
  {
    path: "store",
    lazy: async () => ({ Component: (await import("./store-layout.tsx")).StoreLayout }),
    children: [
      {
        index: true,
        lazy: async () => ({ Component: (await import("./store-page.tsx")).StorePage }),
      },
      {
        path: "heat-map",
        lazy: async () => ({ Component: (await import("./heat-map-page.tsx")).HeatMapPage }),
      },
      {
        path: "restore",
        lazy: async () => ({ Component: (await import("./restore-page.tsx")).RestorePage }),
      },
    ],
  },
];
