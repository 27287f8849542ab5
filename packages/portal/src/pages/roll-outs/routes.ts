// Roll-outs: which nodes have pulled an image.

import type { RouteObject } from "react-router";

export const rollOutRoutes: RouteObject[] = [
  {
    path: "roll-outs",
    lazy: async () => ({ Component: (await import("./roll-outs-page.tsx")).RollOutsPage }),
  },
  {
    path: "roll-outs/:id",
    lazy: async () => ({ Component: (await import("./roll-out-page.tsx")).RollOutPage }),
  },
];
