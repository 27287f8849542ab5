// A permission is an action on a resource, like `artifact:list`. The names are Harbor's, because
// robot permissions use them in the API (goharbor/harbor, src/common/rbac/const.go).

export const projectResources = [
  "project",
  "member",
  "metadata",
  "log",
  "label",
  "quota",
  "repository",
  "tag-retention",
  "immutable-tag",
  "configuration",
  "robot",
  "notification-policy",
  "scan",
  "sbom",
  "scanner",
  "artifact",
  "artifact-addition",
  "artifact-label",
  "tag",
  "accessory",
  "preheat-policy",
  "export-cve",
] as const;
export type ProjectResource = (typeof projectResources)[number];

export const systemResources = [
  "audit-log",
  "block",
  "catalog",
  "configuration",
  "garbage-collection",
  "jobservice-monitor",
  "label",
  "ldap-user",
  "preheat-instance",
  "project",
  "purge-audit",
  "quota",
  "registry",
  "replication",
  "replication-adapter",
  "replication-policy",
  "robot",
  "running",
  "scan-all",
  "scanner",
  "security-hub",
  "system-volumes",
  "user",
  "user-group",
] as const;
export type SystemResource = (typeof systemResources)[number];

export type Action =
  "create" | "read" | "update" | "delete" | "list" | "pull" | "push" | "operate" | "stop";

/** A project-level permission. */
export type ProjectPermission = `${ProjectResource}:${Action}`;
/** A system-level permission. */
export type SystemPermission = `${SystemResource}:${Action}`;

/** Builds a permission set from a table of `resource: "action action"` rows. */
export function permissionsOf<Resource extends string>(
  table: Readonly<Partial<Record<Resource, string>>>,
): ReadonlySet<`${Resource}:${Action}`> {
  const rows = Object.entries(table) as [Resource, string][];
  return new Set(
    rows.flatMap(([resource, actions]) =>
      actions.split(" ").map((action) => `${resource}:${action as Action}` as const),
    ),
  );
}
