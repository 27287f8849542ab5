// The members of a project.

import type { ApiMember } from "@sampan/registry/schema";
import { call, list } from "../api.ts";
import type { Member } from "../document/document.ts";
import { collection, type Kind, projectPath, type Scope } from "./kind.ts";
import { project } from "./projects.ts";
import { group, groupKey, user } from "./users.ts";

/** In the order of their ids, which start at 1. */
const roles = ["admin", "developer", "guest", "maintainer", "limited-guest"] as const;
/** A user's name has no colon. */
const groupPrefix = "group:";

const pathOf = (scope: Scope) => projectPath(scope, "/members");
const roleOf = ({ role }: Member) => ({ role_id: roles.indexOf(role) + 1 });

export const member: Kind<Member> = {
  name: "member",
  parent: project,
  at: ["members"],
  key(value, { groups = [] }) {
    if (value.group === undefined) return value.user ?? "";
    const [named, other] = groups.filter(({ name }) => name === value.group);
    return groupPrefix + groupKey((other === undefined && named?.dn) || value.group);
  },
  merge: (wanted, { before }) => ({ ...wanted, ...before, role: wanted.role }),
  check: (value) =>
    (value.user === undefined) === (value.group === undefined)
      ? "needs either user or group"
      : null,
  references(value, { key, settings }) {
    if (value.group !== undefined)
      return [{ kind: group, key: key.slice(groupPrefix.length), at: ["group"] }];
    // The server finds a person in the directory who has no account yet.
    const mayBeAbsent = settings.auth_mode === "ldap_auth";
    return value.user === undefined ? [] : [{ kind: user, key, at: ["user"], mayBeAbsent }];
  },
  keep: (value, { facts }) => (value.user === facts.caller ? "it is your own membership" : null),
  async read(scope) {
    const groups = await scope.all(group);
    return (await list<ApiMember>(scope.api, pathOf(scope))).flatMap((each) => {
      const { id, entity_name: name } = each;
      const role = roles[each.role_id - 1];
      if (role !== undefined && each.entity_type === "u")
        return { id, value: { user: name, role } };
      const found = groups.find((stored) => stored.id === each.entity_id)?.value;
      if (role !== undefined && found !== undefined)
        return { id, value: { group: found.dn || found.name, role } };
      scope.note(name, "left out: its role or its type of group is not supported");
      return [];
    });
  },
  ...collection(pathOf, roleOf),
  async create(scope, value, key) {
    const entity =
      value.group === undefined
        ? { member_user: { username: value.user } }
        : { member_group: { id: await scope.idOf(group, key.slice(groupPrefix.length)) } };
    await call(scope.api, "POST", pathOf(scope), { ...entity, ...roleOf(value) });
  },
};
