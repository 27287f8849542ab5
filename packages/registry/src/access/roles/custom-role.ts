// The rules for the name and the permissions of a custom role.

import { builtInRoleNamed, permissionsOfRole } from "../../base/index.ts";

/** No role has more than a project administrator, who can therefore give every role. */
export const roleCatalogue: ReadonlySet<string> = permissionsOfRole("projectAdmin");

export function roleNameProblem(name: string): string | null {
  if (builtInRoleNamed(name) !== undefined) return "is the name of a built-in role";
  return /^[a-z][a-z0-9]*(?:[._-][a-z0-9]+)*$/.test(name)
    ? null
    : "must start with a letter, and consist of lower-case letters and digits, separated by . _ or -";
}

export function permissionsProblem(permissions: readonly string[]): string | null {
  if (permissions.length === 0) return "a role needs permissions, such as repository:pull";
  const unknown = permissions.find((each) => !roleCatalogue.has(each));
  if (unknown === undefined) return null;
  const similar = [...roleCatalogue].filter((each) => each.startsWith(`${unknown.split(":")[0]}:`));
  const remedy =
    similar.length > 0 ? `use ${similar.join(", ")}` : "to list all, run: sampan role show admin";
  return `a role cannot have the permission "${unknown}"; ${remedy}`;
}
