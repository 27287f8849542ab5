// The running images. Administrators also have the list as a tab of the security pages.

import type { RouteObject } from "react-router";

export const runningRoutes: RouteObject[] = [
  {
    path: "running",
    lazy: async () => ({ Component: (await import("./running-page.tsx")).RunningPage }),
  },
];
