// The tree of all pages. Each folder in pages/ lists its own routes, which load on first use.

import { Navigate, type RouteObject } from "react-router";
import { consolePart, homeLink, remotePd } from "./api/console.ts";
import { accountRoutes, signInRoutes } from "./pages/account/routes.ts";
import { artifactRoutes } from "./pages/artifact/routes.ts";
import { browseRoutes, repositoriesTab } from "./pages/browse/routes.ts";
import { clusterRoutes } from "./pages/cluster/routes.ts";
import { explorerRoutes } from "./pages/explorer/routes.ts";
import { harborRoutes } from "./pages/harbor/routes.ts";
import { healthRoutes } from "./pages/health/routes.ts";
import { overviewRoutes } from "./pages/overview/routes.ts";
import { peopleRoutes, peopleTabs } from "./pages/people/routes.ts";
import { policyRoutes } from "./pages/policies/routes.ts";
import { preheatRoutes, preheatTabs } from "./pages/preheat/routes.ts";
import { projectTabs } from "./pages/project/routes.ts";
import { replicationRoutes } from "./pages/replication/routes.ts";
import { retentionTabs } from "./pages/retention/routes.ts";
import { rollOutRoutes } from "./pages/roll-outs/routes.ts";
import { runningRoutes } from "./pages/running/routes.ts";
import { securityRoutes, securityTabs } from "./pages/security/routes.ts";
import { storeRoutes } from "./pages/store/routes.ts";
import { systemRoutes, systemTabs } from "./pages/system/routes.ts";
import { tagHistoryRoutes, trashRoutes, trashTabs } from "./pages/undo/routes.ts";
import { webhookRoutes, webhookTabs } from "./pages/webhooks/routes.ts";
import { RequireAdmin, RequireUser, RequireUserUnlessOpen, SessionRoot } from "./shell/guards.tsx";
import { Layout } from "./shell/layout.tsx";
import { PagesElsewhere } from "./shell/pages-elsewhere.tsx";
import { ProjectRoot, ProjectTabs } from "./shell/project-layout.tsx";
import { CrashPage, NotFoundPage } from "./shell/status-pages.tsx";

const projectRoute: RouteObject = {
  path: "projects/:project",
  Component: ProjectRoot,
  children: [
    {
      Component: ProjectTabs,
      children: [
        ...repositoriesTab,
        ...peopleTabs,
        ...securityTabs,
        ...systemTabs,
        ...projectTabs,
        ...preheatTabs,
        ...retentionTabs,
        ...webhookTabs,
        ...trashTabs,
      ],
    },
    ...artifactRoutes,
    ...tagHistoryRoutes,
  ],
};

const adminRoute: RouteObject = {
  path: "admin",
  Component: RequireAdmin,
  children: [
    ...overviewRoutes,
    ...healthRoutes,
    ...peopleRoutes,
    ...replicationRoutes,
    ...securityRoutes,
    ...systemRoutes,
    ...clusterRoutes,
    ...rollOutRoutes,
    ...storeRoutes,
    ...preheatRoutes,
    ...policyRoutes,
    ...webhookRoutes,
    ...trashRoutes,
  ],
};

const pages: RouteObject[] = [
  { index: true, element: <Navigate to="/projects" replace /> },
  ...browseRoutes,
  projectRoute,
  ...harborRoutes,
  ...explorerRoutes,
  { Component: RequireUser, children: [...accountRoutes, ...runningRoutes, adminRoute] },
  { path: "*", Component: NotFoundPage },
];

/** A console has the pages of its part, at the same paths. */
function consolePages(): RouteObject[] {
  const ofPart =
    consolePart === "store"
      ? storeRoutes
      : [...clusterRoutes.filter(({ path }) => path === "p2p"), ...rollOutRoutes];
  const toHome = { index: true, element: <Navigate to={homeLink} replace /> };
  const own = remotePd
    ? [{ path: "store/*", Component: PagesElsewhere }]
    : [...ofPart, ...healthRoutes];
  return [
    toHome,
    { path: "admin", children: [toHome, ...own] },
    { path: "*", Component: NotFoundPage },
  ];
}

export const routes: RouteObject[] = [
  {
    Component: SessionRoot,
    ErrorBoundary: CrashPage,
    HydrateFallback: () => null,
    children: [
      ...(consolePart === null ? signInRoutes : []),
      {
        Component: RequireUserUnlessOpen,
        children: [
          {
            Component: Layout,
            children: [
              { ErrorBoundary: CrashPage, children: consolePart === null ? pages : consolePages() },
            ],
          },
        ],
      },
    ],
  },
];
