// Converts between a robot in the API and the values of its form. Permissions are strings such as
// `repository:pull`, and pass through unchanged whether or not the form can show them.

import type { ApiPermission, ApiRobotPermission } from "@sampan/registry/schema";

export const allProjects = "*";

/** Projects in which the robot has the same permissions and limit. */
export interface Grant {
  readonly projects: readonly string[];
  readonly permissions: readonly string[];
  /** Absent or empty for all repositories. */
  readonly repositories?: readonly string[];
}

export interface RobotAccess {
  readonly system: readonly string[];
  readonly grants: readonly Grant[];
}

export const presets = {
  none: [],
  pull: ["repository:pull"],
  push: ["repository:pull", "repository:push"],
} as const satisfies Record<string, readonly string[]>;
export type Preset = keyof typeof presets;

export function presetOf(permissions: readonly string[]): Preset | "custom" {
  const text = permissions.toSorted().join();
  return (
    (Object.keys(presets) as Preset[]).find((name) => presets[name].join() === text) ?? "custom"
  );
}

export function permissionNames(access: readonly ApiPermission[]): string[] {
  return [...new Set(access.map(({ resource, action }) => `${resource}:${action}`))].sort();
}

export function accessOf(permissions: readonly ApiRobotPermission[]): RobotAccess {
  const grants = new Map<string, Grant>();
  for (const { kind, namespace, access, repositories } of permissions) {
    if (kind === "system") continue;
    const names = permissionNames(access);
    const key = JSON.stringify([names, repositories]);
    const others = grants.get(key)?.projects ?? [];
    grants.set(key, {
      projects: [...new Set([...others, namespace])],
      permissions: names,
      ...(repositories && { repositories }),
    });
  }
  const system = permissions.flatMap(({ kind, access }) => (kind === "system" ? access : []));
  return { system: permissionNames(system), grants: [...grants.values()] };
}

/** A project that is in several grants with the same limit gets the permissions of all of them. */
export function apiPermissionsOf({ system, grants }: RobotAccess): ApiRobotPermission[] {
  const scopes = new Map([
    ["/", { namespace: "/", permissions: system, repositories: [] as string[] }],
  ]);
  for (const { projects, permissions: added, repositories = [] } of grants) {
    for (const namespace of projects) {
      const key = [namespace, ...repositories].join(" ");
      const permissions = [...new Set([...(scopes.get(key)?.permissions ?? []), ...added])];
      scopes.set(key, { namespace, permissions, repositories: [...repositories] });
    }
  }
  return [...scopes.values()]
    .filter(({ permissions }) => permissions.length > 0)
    .map(({ namespace, permissions, repositories }) => ({
      kind: namespace === "/" ? "system" : "project",
      namespace,
      repositories,
      access: permissions.map((permission) => {
        const [resource = "", action = ""] = permission.split(":");
        return { resource, action };
      }),
    }));
}

const dayMs = 86_400_000;

/** The API counts a robot's duration in whole days from its creation, not from the change. */
export function durationFor(daysFromNow: number, ageMs: number): number {
  return daysFromNow + Math.max(0, Math.round(ageMs / dayMs));
}
