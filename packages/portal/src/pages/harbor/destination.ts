// Finds the page that corresponds to a path of Harbor's portal.

export interface Destination {
  /** The project's ID in Harbor. If it is set, `path` is relative to the project's page. */
  readonly projectId: string | null;
  readonly path: string;
}

/** The first entry that starts the path applies. */
type Pages = Readonly<Record<string, string>>;

const systemPages: Pages = {
  "sign-in": "/sign-in",
  logs: "/admin/audit-log",
  users: "/admin/users",
  groups: "/admin/groups",
  "robot-accounts": "/admin/robots",
  registries: "/admin/registries",
  replications: "/admin/replication",
  distribution: "/admin/preheat",
  labels: "/admin/labels",
  "project-quotas": "/admin/quotas",
  "interrogation-services/vulnerability": "/admin/security/scanning",
  "interrogation-services/security-hub": "/admin/security",
  "interrogation-services": "/admin/security/scanners",
  "clearing-job/audit-log-purge": "/admin/audit-log/purge",
  "clearing-job": "/admin/gc",
  "job-service-dashboard/pending-jobs": "/admin/jobs/queues",
  "job-service-dashboard/schedules": "/admin/jobs/schedules",
  "job-service-dashboard": "/admin/jobs",
  "configs/security": "/admin/security/allowlist",
  "configs/setting": "/admin/settings",
  configs: "/admin/authentication",
};

const projectPages: Pages = {
  members: "/members",
  labels: "/labels",
  logs: "/audit-log",
  configs: "/settings",
  "robot-account": "/robots",
  "tag-strategy/immutable-tag": "/immutable-tags",
  "tag-strategy": "/retention",
  webhook: "/webhooks",
  scanner: "/security",
  "p2p-provider": "/preheat",
};

/** `pathname` is still percent-encoded. An unknown page leads to its project, or to the project list. */
export function destinationOf(pathname: string): Destination {
  const segments = pathname.split("/").slice(2);
  const [area, projectId = "", ...rest] = segments;
  if (area !== "projects" || !/^\d{1,10}$/.test(projectId)) {
    return { projectId: null, path: lookUp(systemPages, segments) ?? "/projects" };
  }
  return { projectId, path: repositoryRoute(rest) ?? lookUp(projectPages, rest) ?? "" };
}

function lookUp(pages: Pages, segments: readonly string[]): string | undefined {
  const path = `${segments.join("/")}/`;
  return Object.entries(pages).find(([start]) => path.startsWith(`${start}/`))?.[1];
}

/** In a path through an index, the last digest is that of the artifact shown. */
function repositoryRoute([tab, encoded = "", ...rest]: readonly string[]): string | null {
  const name = encoded.replace(/%(?:25)?2F/gi, "/");
  if (tab !== "repositories" || !name.split("/").every((part) => /^\w[\w.-]*$/.test(part)))
    return null;
  const digest = rest
    .join("/")
    .replace(/%3A/gi, ":")
    .match(/sha\d+:[0-9a-f]+/g)
    ?.at(-1);
  return digest === undefined ? `/repositories/${name}` : `/artifacts/${name}@${digest}`;
}
