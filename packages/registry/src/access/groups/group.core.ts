// What identifies a group: an LDAP group's DN, or an OIDC group's exact name in the groups claim.

import type { Result } from "@sampan/env";
import { dnCharsMax, firstDnValue, normalizeDn } from "../../base/index.ts";

/** Harbor's numbers. Its type 2 belongs to the HTTP authentication proxy, which Sampan lacks. */
export const groupTypeIds = { ldap: 1, oidc: 3 } as const;
export type GroupType = keyof typeof groupTypeIds;

/** Harbor's limit. */
export const groupNameCharsMax = 255;
/** The most entries of a provider's list of a user's groups that are considered. */
export const reportedGroupsMax = 10_000;

/** A group as its provider names it. An LDAP group's name defaults to the first value of its DN. */
export type ProviderGroup =
  | { readonly type: "ldap"; readonly dn: string; readonly name?: string }
  | { readonly type: "oidc"; readonly name: string };

export interface GroupFields {
  readonly type: GroupType;
  readonly name: string;
  /** As it was first given. Empty for an OIDC group. */
  readonly dn: string;
}

/** Returns the fields to store, or why the group is invalid. */
export function parseGroup(group: ProviderGroup): Result<GroupFields, string> {
  if (group.type === "oidc") {
    const fault = groupNameFault(group.name);
    if (fault !== null) return { ok: false, error: fault };
    return { ok: true, value: { type: "oidc", name: group.name, dn: "" } };
  }
  const first = firstDnValue(group.dn);
  if (first === null) {
    const error =
      `${JSON.stringify(group.dn.slice(0, 100))} is not a DN of at most ${dnCharsMax} characters; ` +
      "write it like cn=developers,ou=groups,dc=example,dc=com";
    return { ok: false, error };
  }
  // The name is only a label, so an unusable one must not cost the group's users their roles.
  const name = [group.name ?? "", first].find((text) => groupNameFault(text) === null);
  return { ok: true, value: { type: "ldap", name: name ?? "unnamed", dn: group.dn } };
}

/** Returns the name under which an import reserves a group's ID. */
export function reservedNameOf({ name, dn }: Pick<GroupFields, "name" | "dn">): string {
  return normalizeDn(dn || name) ?? (dn || name);
}

/** Returns why the name is invalid, or null. */
export function groupNameFault(name: string): string | null {
  if (name.trim() === "") return "the group name is empty";
  if (name.length > groupNameCharsMax) {
    return `the group name is longer than ${groupNameCharsMax} characters`;
  }
  return /[\p{Cc}\p{Cs}]/u.test(name) ? "the group name contains a control character" : null;
}

/** Returns a text that is equal for two descriptions of the same group. */
export function identityOf({ type, name, dn }: GroupFields): string {
  return `${type}:${type === "ldap" ? normalizeDn(dn) : name}`;
}
