// Scanning, signing and pull policies.

import type { RouteObject } from "react-router";

export const securityRoutes: RouteObject[] = [
  {
    path: "security",
    lazy: async () => ({ Component: (await import("./admin/admin-layout.tsx")).SecurityLayout }),
    children: [
      {
        index: true,
        lazy: async () => ({ Component: (await import("./admin/overview.tsx")).OverviewPage }),
      },
      {
        path: "vulnerabilities",
        lazy: async () => ({ Component: (await import("./admin/search.tsx")).SearchPage }),
      },
      {
        path: "running",
        lazy: async () => ({
          Component: (await import("../running/running-page.tsx")).RunningList,
        }),
      },
      {
        path: "scanning",
        lazy: async () => ({ Component: (await import("./admin/scan-all.tsx")).ScanAllPage }),
      },
      {
        path: "scanners",
        lazy: async () => ({ Component: (await import("./admin/scanners.tsx")).ScannersPage }),
      },
      {
        path: "allowlist",
        lazy: async () => ({
          Component: (await import("./allowlist/allowlist.tsx")).SystemAllowlistPage,
        }),
      },
      {
        path: "blocks",
        lazy: async () => ({ Component: (await import("../blocks/blocks-page.tsx")).BlocksPage }),
      },
      {
        path: "signers",
        lazy: async () => ({
          Component: (await import("./signing/signers.tsx")).SystemSignersPage,
        }),
      },
    ],
  },
];

export const securityTabs: RouteObject[] = [
  {
    path: "security",
    lazy: async () => ({
      Component: (await import("./policy/project-security.tsx")).ProjectSecurityPage,
    }),
  },
  {
    path: "signers",
    lazy: async () => ({ Component: (await import("./signing/signers.tsx")).ProjectSignersPage }),
  },
];
