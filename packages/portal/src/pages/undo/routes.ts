// The recycle bins and the history of a tag.

import type { RouteObject } from "react-router";

export const trashTabs: RouteObject[] = [
  {
    path: "trash",
    lazy: async () => ({ Component: (await import("./project-bin.tsx")).ProjectBin }),
  },
];

export const trashRoutes: RouteObject[] = [
  {
    path: "trash",
    lazy: async () => ({ Component: (await import("./system-bin.tsx")).SystemBin }),
  },
];

export const tagHistoryRoutes: RouteObject[] = [
  {
    path: "history/*",
    lazy: async () => ({ Component: (await import("./tag-history.tsx")).TagHistoryPage }),
  },
];
