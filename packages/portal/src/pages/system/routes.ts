// Garbage collection, jobs, quotas, keys, the audit log and settings.

import type { RouteObject } from "react-router";

export const systemRoutes: RouteObject[] = [
  { path: "gc", lazy: async () => ({ Component: (await import("./gc.tsx")).GcPage }) },
  { path: "jobs", lazy: async () => ({ Component: (await import("./jobs.tsx")).JobsPage }) },
  {
    path: "jobs/queues",
    lazy: async () => ({ Component: (await import("./queues.tsx")).QueuesPage }),
  },
  {
    path: "jobs/schedules",
    lazy: async () => ({ Component: (await import("./schedules.tsx")).SchedulesPage }),
  },
  { path: "keys", lazy: async () => ({ Component: (await import("./keys.tsx")).KeysPage }) },
  { path: "quotas", lazy: async () => ({ Component: (await import("./quotas.tsx")).QuotasPage }) },
  {
    path: "audit-log",
    lazy: async () => ({ Component: (await import("./audit-log.tsx")).AuditLogPage }),
  },
  {
    path: "audit-log/purge",
    lazy: async () => ({ Component: (await import("./purge.tsx")).PurgePage }),
  },
  {
    path: "authentication",
    lazy: async () => ({
      Component: (await import("../authentication/authentication.tsx")).AuthenticationPage,
    }),
  },
  {
    path: "settings",
    lazy: async () => ({ Component: (await import("./settings.tsx")).SettingsPage }),
  },
];

export const systemTabs: RouteObject[] = [
  {
    path: "audit-log",
    lazy: async () => ({ Component: (await import("./audit-log.tsx")).ProjectAuditLogTab }),
  },
];
