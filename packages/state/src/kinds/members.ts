// The members of a project.

import { normalizeDn, parseRepositoryLimit } from "@sampan/registry/checks";
import {
  builtInRoleIds,
  builtInRoleNamed,
  builtInRoleOf,
  builtInRoles,
} from "@sampan/registry/schema";
import { list, send } from "../api.ts";
import type { Group, Member } from "../document/document.ts";
import { suggest } from "../document/field.ts";
import {
  allIfAllowed,
  collection,
  errorOf,
  type Kind,
  limitsIgnored,
  projectParams,
  type Scope,
} from "./kind.ts";
import { project } from "./projects.ts";
import { customRole } from "./roles.ts";
import { group, groupKey, groupTypes, user } from "./users.ts";

/** A user's name has no colon. */
const groupPrefix = "group:";

const dnIndexes = new WeakMap<readonly Group[], Map<string, string | undefined>>();

/** Returns the DNs of a document's groups by name. A name that two groups share has none. */
function dnsOf(groups: readonly Group[]): Map<string, string | undefined> {
  const known = dnIndexes.get(groups);
  if (known !== undefined) return known;
  const dns = new Map<string, string | undefined>();
  for (const { name, dn } of groups) dns.set(name, dns.has(name) ? undefined : dn);
  dnIndexes.set(groups, dns);
  return dns;
}

async function assignmentOf({ role, repositories = [] }: Member, scope: Scope) {
  const builtIn = builtInRoleNamed(role);
  return {
    role_id: builtIn ? builtInRoleIds[builtIn] : Number(await scope.idOf(customRole, role)),
    repositories,
  };
}

export const member: Kind<Member> = {
  name: "member",
  parent: project,
  at: ["members"],
  key(value, { groups }) {
    if (value.group === undefined) return value.user ?? "";
    return groupPrefix + groupKey((groups && dnsOf(groups).get(value.group)) || value.group);
  },
  // A limit that the document omits stays as it is, so that an older document widens nothing.
  merge(wanted, { before }) {
    const { repositories: stored = [], ...rest } = { ...wanted, ...before, role: wanted.role };
    const { repositories = stored } = wanted;
    return { ...rest, ...(repositories.length > 0 && { repositories }) };
  },
  check(value, planning) {
    if ((value.user === undefined) === (value.group === undefined))
      return "needs either user or group";
    if (value.repositories && planning.facts.ignoresLimits) return limitsIgnored;
    return errorOf(parseRepositoryLimit(value.repositories ?? [], planning.project?.name));
  },
  references(value, { key, settings }) {
    const roles = builtInRoleNamed(value.role)
      ? []
      : [
          {
            kind: customRole,
            key: value.role,
            at: ["role"],
            hint: `; ${suggest(value.role, builtInRoles)}`,
          },
        ];
    if (value.group !== undefined)
      return [{ kind: group, key: key.slice(groupPrefix.length), at: ["group"] }, ...roles];
    // The server finds a person in the directory who has no account yet.
    const mayBeAbsent = settings.auth_mode === "ldap_auth";
    return value.user === undefined
      ? []
      : [{ kind: user, key, at: ["user"], mayBeAbsent }, ...roles];
  },
  keep: (value, { facts, isNewRegistry }) =>
    value.user === facts.caller && !isNewRegistry ? "it is your own membership" : null,
  async read(scope) {
    const groups = await allIfAllowed(scope, group);
    const custom = await scope.all(customRole);
    const params = projectParams(scope);
    return (await list(scope.api, "GET /projects/:project/members", { params })).flatMap((each) => {
      const { id, entity_name: name, repositories } = each;
      const role =
        builtInRoleOf(each.role_id) ??
        custom.find((stored) => stored.id === each.role_id)?.value.name;
      if (role !== undefined && each.entity_type === "u")
        return { id, value: { user: name, role, repositories } };
      const found =
        groups === null
          ? { name, dn: each.sampan_ldap_group_dn }
          : groups.find((stored) => stored.id === each.entity_id)?.value;
      if (role !== undefined && found !== undefined)
        return { id, value: { group: found.dn || found.name, role, repositories } };
      scope.leaveOut(name, "its role or its type of group is not supported");
      return [];
    });
  },
  ...collection("POST /projects/:project/members", assignmentOf),
  async create(scope, value, key) {
    const entity =
      value.group === undefined
        ? { member_user: { username: value.user } }
        : { member_group: await groupOf(scope, value.group, key.slice(groupPrefix.length)) };
    await send(scope.api, "POST /projects/:project/members", {
      params: projectParams(scope),
      body: { ...entity, ...(await assignmentOf(value, scope)) },
    });
  },
};

/** The server finds the group for a caller who cannot list the groups. */
async function groupOf(scope: Scope, name: string, key: string) {
  if ((await allIfAllowed(scope, group)) !== null) {
    const id = await scope.idOf(group, key);
    const issuer = (await scope.all(group)).find((each) => each.id === id)?.value.issuer;
    return { id: Number(id), ...(issuer && { sampan_issuer: issuer }) };
  }
  return normalizeDn(name) === null
    ? { group_name: name, group_type: groupTypes.oidc }
    : { ldap_group_dn: name };
}
