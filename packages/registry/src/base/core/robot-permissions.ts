// The permissions that robots can be granted, and the checks against privilege escalation. The
// tables are Harbor's (src/common/rbac/const.go).

import {
  type ProjectPermission,
  type ProjectResource,
  permissionsOf,
  type SystemPermission,
  type SystemResource,
} from "./permission.ts";
import {
  type AskedProject,
  isLimited,
  limitablePermissions,
  mayInProject,
  mayInSystem,
  permissionsOfRole,
  type RobotGrant,
  type RoleGrant,
  repositoriesFor,
  type Subject,
} from "./rbac.ts";
import { coversLimit, type RepositoryFilter } from "./repository-limit.ts";

export const systemCatalogue: ReadonlySet<SystemPermission> = permissionsOf<SystemResource>({
  "audit-log": "list",
  "preheat-instance": "read create delete list update",
  project: "list create",
  "replication-policy": "read create delete list update",
  replication: "read create list",
  "replication-adapter": "list",
  registry: "read create delete list update",
  "scan-all": "read update stop create",
  "system-volumes": "read",
  "garbage-collection": "read create list update stop",
  "purge-audit": "read create list update stop",
  "jobservice-monitor": "list stop",
  scanner: "read create delete list update",
  label: "read create delete update",
  "security-hub": "read list",
  running: "list create",
  block: "list create delete",
  catalog: "read",
  quota: "read list update",
  robot: "create read list delete",
  user: "create read update list delete",
  "ldap-user": "create list",
  "user-group": "create read update list delete",
});

export const projectCatalogue: ReadonlySet<ProjectPermission> = permissionsOf<ProjectResource>({
  log: "list",
  project: "read delete update",
  metadata: "read create delete list update",
  repository: "read update delete list pull push",
  artifact: "read create list delete",
  scan: "create read stop",
  sbom: "create stop read",
  tag: "create list delete",
  accessory: "list",
  "artifact-addition": "read",
  "artifact-label": "create delete",
  scanner: "create read",
  "preheat-policy": "read create delete list update",
  "immutable-tag": "create delete list update",
  "notification-policy": "read create delete list update",
  "tag-retention": "read create delete list update",
  label: "read create delete list update",
  quota: "read",
  robot: "create read list delete",
  "export-cve": "create read",
  member: "create read update list delete",
});

/** A requested grant for a robot. A null `project` means all projects. */
export type WantedGrant =
  | { readonly kind: "system"; readonly permissions: readonly SystemPermission[] }
  | {
      readonly kind: "project";
      readonly project: AskedProject | null;
      readonly permissions: readonly ProjectPermission[];
      readonly repositories?: readonly string[] | undefined;
    };

/**
 * Returns the first permission that the creator lacks and so cannot grant, or null. `subject` is
 * the creator with its role in the grant's project.
 */
export function missingFor(subject: Subject, grant: WantedGrant): string | null {
  if (grant.kind === "system") {
    return grant.permissions.find((permission) => !mayInSystem(subject, permission)) ?? null;
  }
  const project = grant.project === null ? null : closed(grant.project);
  const isToken = subject.type === "user" && subject.limit !== undefined;
  if (project === null && isToken) return grant.permissions[0] ?? null;
  const has = (permission: ProjectPermission) =>
    coversLimit(repositoriesFor(subject, project, permission), grant.repositories);
  const missing = grant.permissions.find((permission) => !has(permission));
  const publishes = grant.permissions.some((permission) => publishing.includes(permission));
  return missing ?? (publishes && !mayPublish(subject, project) ? "repository:pull" : null);
}

const publishing: readonly ProjectPermission[] = [
  "project:update",
  "metadata:create",
  "metadata:update",
];

/** Returns false if making the project public would lift a restriction on the subject's own pulls. */
export function mayPublish(subject: Subject, project: AskedProject | null): boolean {
  // As in Harbor, a robot that provisions projects needs no access to their content.
  if (subject.type === "robot" && !subject.grants.some(isLimited)) return true;
  return mayInProject(subject, project, "repository:pull");
}

/** A robot can change any member, so a user needs the permissions of any member to let it do that. */
export function missingForRobot(subject: Subject, grant: WantedGrant): string | null {
  const missing = missingFor(subject, grant);
  if (missing !== null || subject.type !== "user" || grant.kind === "system") return missing;
  const change = grant.permissions.find(
    (each) => each === "member:update" || each === "member:delete",
  );
  if (change === undefined) return null;
  const lacksAny = missingFor(subject, {
    ...grant,
    permissions: [...permissionsOfRole("projectAdmin")],
  });
  return lacksAny && `${change} over administrators`;
}

/** For each permission that only users can have, the one that a robot needs in order to give it. */
const robotEquivalents: Partial<Record<ProjectPermission, ProjectPermission>> = {
  "configuration:read": "project:read",
  "configuration:update": "project:update",
  "export-cve:list": "export-cve:read",
  "repository:create": "repository:push",
  "robot:update": "robot:create",
  "tag-retention:operate": "tag-retention:update",
};

/** Like `missingFor`, for a member's role. */
export function missingForRole(
  subject: Subject,
  project: AskedProject,
  grant: RoleGrant,
): string | null {
  const { repositories } = grant;
  const permissions = [...grant.permissions]
    .filter((one) => repositories === undefined || limitablePermissions.has(one))
    .map((one) => (subject.type === "robot" && robotEquivalents[one]) || one);
  return missingFor(subject, { kind: "project", project, permissions, repositories });
}

/** Returns true if `after` contains a permission or a repository that `before` does not contain. */
export function addsPermissions(
  before: readonly RobotGrant[],
  after: readonly RobotGrant[],
): boolean {
  const robot: Subject = { type: "robot", grants: before };
  return after.some((grant) => {
    if (grant.kind === "system") return missingFor(robot, grant) !== null;
    const applicable = before.flatMap((old) =>
      old.kind === "project" && (old.project === "*" || old.project === grant.project)
        ? { ...old, project: "*" as const }
        : [],
    );
    const inProject: Subject = { type: "robot", grants: applicable };
    return missingFor(inProject, { ...grant, project: null }) !== null;
  });
}

type ProjectGrant = Extract<RobotGrant, { kind: "project" }>;

/**
 * Returns the limit of a grant that was saved without one, as Harbor's clients do: that of the most
 * similar earlier grants. Returns an empty list for no limit, and null if those grants disagree.
 */
export function inheritedLimit(
  before: readonly RobotGrant[],
  grant: ProjectGrant,
): readonly string[] | null {
  const textOf = (list: readonly string[] = []) => list.toSorted().join(" ");
  const earlier = before.filter((old) => old.kind === "project");
  const overlapping = earlier.filter((old) => old.project === "*" || grant.project === "*");
  const ofProject = earlier.filter((old) => old.project === grant.project);
  const equal = ofProject.filter((old) => textOf(old.permissions) === textOf(grant.permissions));
  const similar = [equal, ofProject].find((found) => found.length > 0) ?? overlapping;
  const limit = similar[0]?.repositories ?? [];
  return similar.every((old) => textOf(old.repositories) === textOf(limit)) ? limit : null;
}

/** Returns true if a caller with this filter for a robot permission may apply it to these grants. */
export function isWithinLimit(grants: readonly RobotGrant[], filter: RepositoryFilter): boolean {
  const isCovered = (grant: RobotGrant) =>
    grant.kind === "project" && coversLimit(filter, grant.repositories);
  return filter.all || (grants.length > 0 && grants.every(isCovered));
}

/**
 * Permissions that come from a project being public or internal cannot be granted: they end when it
 * becomes private.
 */
function closed(project: AskedProject): AskedProject {
  return { ...project, public: false, internal: false };
}
