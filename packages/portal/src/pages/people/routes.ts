// Users, groups, roles, project members and robots.

import type { RouteObject } from "react-router";

export const peopleRoutes: RouteObject[] = [
  { path: "users", lazy: async () => ({ Component: (await import("./users.tsx")).UsersPage }) },
  {
    path: "groups",
    lazy: async () => ({ Component: (await import("../groups/groups.tsx")).GroupsPage }),
  },
  {
    path: "roles",
    lazy: async () => ({ Component: (await import("../roles/roles.tsx")).RolesPage }),
  },
  {
    path: "robots",
    lazy: async () => ({ Component: (await import("./robots.tsx")).SystemRobotsPage }),
  },
  {
    path: "access",
    lazy: async () => ({
      Component: (await import("../access/access-report.tsx")).AccessReportPage,
    }),
  },
  {
    path: "labels",
    lazy: async () => ({ Component: (await import("../project/labels.tsx")).GlobalLabelsPage }),
  },
];

export const peopleTabs: RouteObject[] = [
  {
    path: "members",
    lazy: async () => ({ Component: (await import("./members.tsx")).MembersPage }),
  },
  {
    path: "robots",
    lazy: async () => ({ Component: (await import("./robots.tsx")).ProjectRobotsPage }),
  },
];
