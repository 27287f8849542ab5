// The overview for administrators.

import type { RouteObject } from "react-router";

export const overviewRoutes: RouteObject[] = [
  {
    index: true,
    lazy: async () => ({ Component: (await import("./overview-page.tsx")).OverviewPage }),
  },
  {
    path: "history",
    lazy: async () => ({ Component: (await import("../history/history-page.tsx")).HistoryPage }),
  },
];
