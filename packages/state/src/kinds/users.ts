// Users and groups.

import { randomUUID } from "node:crypto";
import {
  defaultConfiguration,
  importedNameProblem,
  newPasswordWeakness,
  normalizeDn,
  parseGroup,
  profileProblem,
  skeletonsOf,
  userNameProblem,
} from "@sampan/registry/checks";
import { call, list, send } from "../api.ts";
import type { Group, Settings, User } from "../document/document.ts";
import { byName, collection, errorOf, type Kind, type Scope, type Update } from "./kind.ts";
import { readSetting } from "./settings.ts";

const profileOf = ({ name, source, email = "", real_name, comment = "" }: User) => ({
  email,
  realname: real_name ?? (source === undefined ? name : ""),
  comment,
});

const prefixOf = (settings: Settings) =>
  settings.robot_name_prefix ?? defaultConfiguration.robot_name_prefix;

async function updateUser({ api }: Scope, { id, after, fields }: Omit<Update<User>, "key">) {
  const params = { user: id };
  const has = (name: string) => fields.includes(name);
  if (has("enabled"))
    await send(api, "PUT /users/:user/disabled", {
      params,
      body: { disabled: after.enabled === false },
    });
  if (has("admin"))
    await send(api, "PUT /users/:user/sysadmin", {
      params,
      body: { sysadmin_flag: after.admin === true },
    });
  if (["email", "real_name", "comment"].some(has))
    await send(api, "PUT /users/:user", { params, body: profileOf(after) });
  if (has("password"))
    await send(api, "PUT /users/:user/password", {
      params,
      body: { new_password: after.password?.value ?? "" },
    });
}

/** Marks the local users that a new registry would accept only from an import. */
export function withImportMarks(users: readonly User[]): User[] {
  const counts = new Map<string, number>();
  for (const name of ["admin", ...users.map(byName)])
    for (const skeleton of skeletonsOf(name)) counts.set(skeleton, (counts.get(skeleton) ?? 0) + 1);
  return users.map((each) => {
    if (each.source !== undefined) return each;
    const { realname, ...profile } = profileOf(each);
    const problem =
      userNameProblem(each.name) ?? profileProblem({ ...profile, realName: realname });
    const hasLookAlike = skeletonsOf(each.name).some((skeleton) => counts.get(skeleton) !== 1);
    return problem !== null || hasLookAlike ? { ...each, imported: true } : each;
  });
}

function createUser({ api }: Scope, value: User) {
  const { name: username, source, imported, password } = value;
  if (source === "ldap")
    return call(api, "POST /ldap/users/import", { body: { ldap_uid_list: [username] } });
  const body = { username, ...profileOf(value) };
  return imported
    ? call(api, "PUT /imports/users", { body: { ...body, origin: "document" } })
    : call(api, "POST /users", {
        body: { ...body, password: password?.value ?? `Aa1-${randomUUID()}` },
      });
}

export const user: Kind<User> = {
  name: "user",
  at: ["users"],
  key: byName,
  builtIn: "admin",
  initialSecret: "password",
  unique: ["name", "email"],
  cascades: true,
  merge: ({ imported, ...wanted }, { before }) => ({
    ...wanted,
    ...(wanted.real_name === wanted.name && { real_name: undefined }),
    ...(imported && before === undefined && wanted.source === undefined && { imported }),
  }),
  check(value, { before, facts, settings, settingsBefore }) {
    const { name, source, password, imported } = value;
    if (before !== undefined && before.source !== source)
      return `source is ${before.source ?? "local"}, and cannot be changed`;
    if (
      name === facts.caller &&
      ((before?.admin && !value.admin) || value.enabled === false || password)
    ) {
      return "only another administrator can demote or disable your own account, or rotate its password";
    }
    if (source !== undefined) {
      return value.email || value.real_name || password
        ? "email, real_name and password come from the login provider"
        : null;
    }
    const [prefix, earlier] = [prefixOf(settings), prefixOf(settingsBefore)];
    if (before === undefined && name.startsWith(prefix) && name.startsWith(earlier))
      return `the name must not start with the robot prefix ${prefix}`;
    const { realname, ...profile } = profileOf(value);
    const isSameProfile =
      before !== undefined && before.email === value.email && before.real_name === value.real_name;
    return (
      (before === undefined ? (imported ? importedNameProblem : userNameProblem)(name) : null) ??
      (isSameProfile || imported ? null : profileProblem({ ...profile, realName: realname })) ??
      (password?.value === undefined ? null : newPasswordWeakness(password.value))
    );
  },
  notice: ({ name }, { settings }) =>
    name.startsWith(prefixOf(settings)) ? "its name starts with the robot prefix" : undefined,
  postpone({ source }, { settings }) {
    if (source === "oidc")
      return "an OIDC account is created at its first login; apply again afterwards";
    return source === "ldap" && settings.auth_mode !== "ldap_auth"
      ? "auth_mode is not ldap_auth"
      : null;
  },
  keep({ name, source }, { facts }) {
    if (name === facts.caller) return "it is your own account";
    return source === undefined ? null : "it belongs to the login provider";
  },
  async read(scope) {
    // In Harbor, every user but the initial administrator belongs to the provider in use.
    const mode = await readSetting(scope, "auth_mode");
    const provider = (["ldap", "oidc"] as const).find((each) => mode === `${each}_auth`) ?? "local";
    return (await list(scope.api, "GET /users")).map((each) => {
      const { username: name, auth_source: source = provider, email, realname, comment } = each;
      const profile =
        source === "local" ? { email, real_name: realname === name ? "" : realname } : {};
      return {
        id: each.user_id,
        value: {
          name,
          source,
          ...profile,
          comment,
          admin: each.sysadmin_flag,
          enabled: !each.disabled,
        },
      };
    });
  },
  async create(scope, after) {
    const { name, source } = after;
    const { headers } = await createUser(scope, after);
    const fields = ["enabled", "admin", ...(source === "ldap" ? ["comment"] : [])].filter(
      (each) => each in after,
    );
    if (after.imported && after.password) fields.push("password");
    if (fields.length === 0) return;
    // Looking the new user up would list all users again.
    const id = Number(headers.get("location")?.split("/").at(-1)) || (await scope.idOf(user, name));
    await updateUser(scope, { id, after, fields });
  },
  update: updateUser,
  remove: ({ api }, id) => send(api, "DELETE /users/:user", { params: { user: id } }),
};

export const groupTypes = { ldap: 1, oidc: 3 } as const;

export const groupKey = (nameOrDn: string) => normalizeDn(nameOrDn) ?? nameOrDn;

export const group: Kind<Group> = {
  name: "group",
  at: ["groups"],
  key: ({ name, dn }) => groupKey(dn || name),
  cascades: true,
  // The server keeps a DN as it was first spelled. A document never takes a group from its issuer.
  merge: (wanted, { before }) => ({ ...wanted, ...before, name: wanted.name }),
  check: ({ name, dn }) =>
    errorOf(parseGroup({ type: "oidc", name })) ??
    (dn ? errorOf(parseGroup({ type: "ldap", dn })) : null),
  async read(scope) {
    return (await list(scope.api, "GET /usergroups")).flatMap(
      ({ id, group_name: name, group_type, ldap_group_dn: dn, sampan_issuer: issuer }) => {
        const tie = issuer ? { issuer } : {};
        if (group_type === groupTypes.ldap)
          return { id, value: { name: name || (dn ?? ""), dn, ...tie } };
        if (group_type === groupTypes.oidc) return { id, value: { name, ...tie } };
        scope.leaveOut(name, "it is neither an LDAP group nor an OIDC group");
        return [];
      },
    );
  },
  ...collection("POST /usergroups", ({ name, dn, issuer }: Group) => ({
    group_name: name,
    group_type: dn ? groupTypes.ldap : groupTypes.oidc,
    ldap_group_dn: dn,
    ...(issuer && { sampan_issuer: issuer }),
  })),
};
