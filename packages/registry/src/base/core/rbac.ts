// Role-based access control. The functions are pure: the caller passes in the subject and the
// project. The tables follow Harbor's source (src/common/rbac/project/rbac_role.go), which differs
// from its documentation.

import {
  type ProjectPermission,
  type ProjectResource,
  permissionsOf,
  type SystemPermission,
} from "./permission.ts";
import type { ProjectName } from "./project-name.ts";
import {
  allRepositories,
  filterOf,
  noRepositories,
  type RepositoryFilter,
} from "./repository-limit.ts";

/** Roles by the numbers that Harbor's clients send. */
export const roleIds = {
  projectAdmin: 1,
  developer: 2,
  guest: 3,
  maintainer: 4,
  limitedGuest: 5,
} as const;
export type Role = keyof typeof roleIds;

export const roles = Object.keys(roleIds) as readonly Role[];

export function roleOfId(id: number): Role | null {
  return roles.find((role) => roleIds[role] === id) ?? null;
}

/** The name of a built-in role, or the id of a custom one. */
export type MemberRole = Role | number;

export const memberRoleOf = (id: number): MemberRole => roleOfId(id) ?? id;
export const idOfRole = (role: MemberRole): number =>
  typeof role === "number" ? role : roleIds[role];

type Table = Readonly<Partial<Record<ProjectResource, string>>>;

const limitedGuest: Table = {
  project: "read",
  quota: "read",
  repository: "read list pull",
  configuration: "read",
  scan: "read",
  sbom: "read",
  scanner: "read",
  tag: "list",
  accessory: "list",
  artifact: "read list",
  "artifact-addition": "read",
};

const guest: Table = {
  ...limitedGuest,
  member: "read list",
  label: "read list",
  robot: "read list",
};

const developer: Table = {
  ...guest,
  repository: "create read update list pull push",
  "tag-retention": "create read update delete list operate",
  artifact: "create read list",
  tag: "create list",
  "artifact-label": "create delete",
  "export-cve": "create read list",
};

const maintainer: Table = {
  ...developer,
  metadata: "read",
  label: "create read update delete list",
  repository: "create read update delete list pull push",
  "immutable-tag": "create update delete list",
  "notification-policy": "read list",
  scan: "create read stop",
  sbom: "create read stop",
  artifact: "create read delete list",
  tag: "create delete list",
};

const projectAdmin: Table = {
  ...maintainer,
  project: "read update delete",
  member: "create read update delete list",
  metadata: "create read update delete list",
  log: "list",
  configuration: "read update",
  robot: "create read update delete list",
  "notification-policy": "create read update delete list",
  scanner: "create read",
  "preheat-policy": "create read update delete list",
};

const ofRole: Readonly<Record<Role, ReadonlySet<ProjectPermission>>> = {
  projectAdmin: permissionsOf(projectAdmin),
  maintainer: permissionsOf(maintainer),
  developer: permissionsOf(developer),
  guest: permissionsOf(guest),
  limitedGuest: permissionsOf(limitedGuest),
};

/** The permissions of every client in a public project, including anonymous ones. */
export const ofPublic: ReadonlySet<ProjectPermission> = permissionsOf<ProjectResource>({
  project: "read",
  label: "read list",
  repository: "list pull",
  scan: "read",
  scanner: "read",
  tag: "list",
  artifact: "read list",
  "artifact-addition": "read",
  accessory: "list",
});

/**
 * The only permissions that a grant gives if it is limited to repositories. The others read or change
 * the project as a whole.
 */
export const limitablePermissions: ReadonlySet<ProjectPermission> = permissionsOf<ProjectResource>({
  repository: "create read update delete list pull push",
  artifact: "create read delete list",
  "artifact-addition": "read",
  "artifact-label": "create delete",
  tag: "create delete list",
  accessory: "list",
  scan: "create read stop",
  sbom: "create read stop",
  "export-cve": "create read list",
  log: "list",
  robot: "create read update delete list",
  project: "read",
  label: "read list",
  scanner: "read",
});

/** What one membership gives a user, directly or through a group. */
export interface RoleGrant {
  readonly permissions: ReadonlySet<ProjectPermission>;
  /** The limit (repository-limit.ts). Absent for the whole project. */
  readonly repositories?: readonly string[] | undefined;
}

/** A robot's permissions in one project, in all projects or at system level. */
export type RobotGrant =
  | {
      readonly kind: "project";
      /** The project's id, so that the grant does not cover a later project with the same name. */
      readonly project: number | "*";
      readonly permissions: readonly ProjectPermission[];
      readonly repositories?: readonly string[] | undefined;
    }
  | { readonly kind: "system"; readonly permissions: readonly SystemPermission[] };

export function isLimited(grant: RobotGrant): boolean {
  return grant.kind === "project" && grant.repositories !== undefined;
}

/** The caller, reduced to what an authorization decision needs. */
export type Subject =
  | { readonly type: "anonymous" }
  | {
      readonly type: "user";
      /** System administrator. */
      readonly admin: boolean;
      /** The grants in the project being checked. Empty if no project is involved. */
      readonly grants: readonly RoleGrant[];
      readonly limit?: Limit;
    }
  | { readonly type: "robot"; readonly grants: readonly RobotGrant[] };

/** The restrictions that an access token puts on its user's permissions. */
export interface Limit {
  /** Allows only reading, listing and pulling. */
  readonly readOnly: boolean;
  /** Null allows all of the user's projects. */
  readonly projects: readonly ProjectName[] | null;
  /** Without it, a registry of release 0.6.0 lets the token read every internal project. */
  readonly coversInternal?: true;
}

export interface AskedProject {
  readonly id: number;
  readonly name: ProjectName;
  readonly public: boolean;
  /** Every account has the permissions of a public project. */
  readonly internal?: boolean;
}

/**
 * Returns the repositories in which the subject has the permission: the union over the grants that have
 * it. `project` is null if it does not exist; only grants for every project count then.
 */
export function repositoriesFor(
  subject: Subject,
  project: AskedProject | null,
  permission: ProjectPermission,
): RepositoryFilter {
  if (project?.public && ofPublic.has(permission)) return allRepositories;
  if (subject.type === "anonymous") return noRepositories;
  if (project?.internal && ofPublic.has(permission)) {
    const limit = subject.type === "user" ? subject.limit : undefined;
    if (limit?.projects?.includes(project.name) ?? true) return allRepositories;
  }
  const limits: (readonly string[] | undefined)[] = [];
  if (subject.type === "user") {
    if (subject.limit && !isWithin(subject.limit, project, permission)) return noRepositories;
    if (subject.admin) return allRepositories;
    for (const grant of project === null ? [] : subject.grants) {
      if (grant.permissions.has(permission)) limits.push(grant.repositories);
    }
  } else {
    for (const grant of subject.grants) {
      const applies =
        grant.kind === "project" && (grant.project === "*" || grant.project === project?.id);
      if (applies && given(grant.permissions, permission)) limits.push(grant.repositories);
    }
  }
  if (!limits.every((limit) => limit !== undefined)) return allRepositories;
  return limitablePermissions.has(permission)
    ? filterOf([...new Set(limits.flat())])
    : noRepositories;
}

/** Returns true if the permission holds for the whole project, so a limited grant does not count. */
export function mayInProject(
  subject: Subject,
  project: AskedProject | null,
  permission: ProjectPermission,
): boolean {
  return repositoriesFor(subject, project, permission).all;
}

function isWithin(
  { readOnly, projects }: Limit,
  project: AskedProject | null,
  permission: ProjectPermission,
): boolean {
  if (readOnly && !/:(read|list|pull)$/.test(permission)) return false;
  return projects === null || (project !== null && projects.includes(project.name));
}

/** Push implies pull, as for Harbor's robots, because a push checks which content exists. */
function given(permissions: readonly ProjectPermission[], permission: ProjectPermission): boolean {
  if (permissions.includes(permission)) return true;
  return permission === "repository:pull" && permissions.includes("repository:push");
}

export function mayInSystem(subject: Subject, permission: SystemPermission): boolean {
  if (subject.type === "user") return subject.admin && subject.limit === undefined;
  if (subject.type === "anonymous") return false;
  return subject.grants.some(
    (grant) => grant.kind === "system" && grant.permissions.includes(permission),
  );
}

/** Returns the permissions of a role, for listing a user's own permissions. */
export function permissionsOfRole(role: Role): ReadonlySet<ProjectPermission> {
  return ofRole[role];
}

// The actions on a repository in /v2/.

export type RepositoryAction = "pull" | "push" | "delete";

export const repositoryActions = [
  "pull",
  "push",
  "delete",
] as const satisfies readonly RepositoryAction[];

/** Any one permission is enough. A robot that may delete artifacts may do so through either API. */
const repositoryPermissions: Readonly<Record<RepositoryAction, readonly ProjectPermission[]>> = {
  pull: ["repository:pull"],
  push: ["repository:push"],
  delete: ["repository:delete", "artifact:delete"],
};

/** Without `repository`, a full name, the action must be allowed in the whole project. */
export function mayUseRepository(
  subject: Subject,
  project: AskedProject | null,
  action: RepositoryAction,
  repository?: string,
): boolean {
  return repositoryPermissions[action].some((needed) => {
    const allowed = repositoriesFor(subject, project, needed);
    return repository === undefined ? allowed.all : allowed.has(repository);
  });
}
