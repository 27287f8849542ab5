// The roles of project members: Harbor's five, and those that an administrator defines.

import type { XStatic } from "typebox/schema";

/** Harbor's role ids, by the names that commands and documents use. */
export const builtInRoleIds = {
  admin: 1,
  maintainer: 4,
  developer: 2,
  guest: 3,
  "limited-guest": 5,
} as const;
export type BuiltInRole = keyof typeof builtInRoleIds;
export const builtInRoles = Object.keys(builtInRoleIds) as readonly BuiltInRole[];

export const customRolesMax = 200;

/** Also accepts the names in the portal and in Harbor's API: `Project Admin`, `limitedGuest`. */
export function builtInRoleNamed(text: string): BuiltInRole | undefined {
  const letters = text
    .toLowerCase()
    .replace(/[\s._-]/g, "")
    .replace(/^(?:project)?admin(?:istrator)?$/, "admin");
  return builtInRoles.find((name) => name.replace("-", "") === letters);
}

export function builtInRoleOf(id: number | undefined): BuiltInRole | undefined {
  return builtInRoles.find((name) => builtInRoleIds[name] === id);
}

/** A push checks which content exists. No route checks the others, so no role can withhold them. */
export const impliedBy: Readonly<Record<string, string>> = {
  "repository:pull": "repository:push",
  "repository:create": "repository:push",
  "configuration:update": "project:update",
  "export-cve:list": "export-cve:read",
  "tag-retention:operate": "tag-retention:update",
};

/** Also adds `project:read`, because every member can see its project. */
export function withImpliedPermissions(permissions: readonly string[]): string[] {
  const implied = Object.entries(impliedBy).flatMap(([each, by]) =>
    permissions.includes(by) ? each : [],
  );
  return [...new Set([...permissions, "project:read", ...implied])].sort();
}

/** An omitted field stays unchanged. */
export const roleChangeSchema = {
  type: "object",
  properties: {
    name: { type: "string", maxLength: 64 },
    description: { type: "string", maxLength: 1024 },
    /** Each is `RESOURCE:ACTION`. */
    permissions: { type: "array", maxItems: 256, items: { type: "string", maxLength: 64 } },
  },
} as const;
export type ApiRoleChange = XStatic<typeof roleChangeSchema>;

export const newRoleSchema = { ...roleChangeSchema, required: ["name", "permissions"] } as const;

export const roleSchema = {
  type: "object",
  required: ["id", "name", "description", "permissions", "built_in"],
  properties: {
    id: { type: "integer" },
    ...roleChangeSchema.properties,
    built_in: { type: "boolean" },
  },
} as const;
export type ApiRole = XStatic<typeof roleSchema>;
