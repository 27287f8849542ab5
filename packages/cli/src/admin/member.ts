// `sampan member`: the members of a project and their roles.

import {
  type ApiMember,
  builtInRoleIds,
  builtInRoleNamed,
  builtInRoleOf,
} from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printRows, readAll } from "./client/lists.ts";
import { printDone } from "./client/results.ts";
import { append, type Call, type Noun, verb } from "./client/verb.ts";
import { findRole } from "./role.ts";

const words = {
  "<PROJECT>": "the project name",
  "<USER>": "the user name; with --group, a group name or DN",
} as const;
const groupOption = { flags: "--group", means: "the member is a group" };
interface MemberOptions {
  readonly group?: boolean;
  readonly repository?: readonly string[];
}
const roleOption = { flags: "--role <ROLE>", means: "one of the roles below, or a custom role" };
const repositoryOption = {
  flags: "--repository <PATTERN>",
  means: "limit the role to these repositories; repeatable",
  parse: append,
  repeatable: true,
};
const roleNotes = `Roles:
  admin          full access to the project, including its members
  maintainer     push, pull, delete, and manage labels and tags
  developer      push and pull
  guest          pull and browse
  limited-guest  pull

--repository switches off permissions for the project as a whole, such as
managing members. In a public project, everyone can still pull everything.`;

const add = verb<MemberOptions & { role: string }>({
  name: "add",
  words,
  description: "Add a user or a group to a project.",
  options: [{ ...roleOption, required: true }, groupOption, repositoryOption],
  notes: roleNotes,
  examples: [
    "sampan member add team-a alice --role developer",
    "sampan member add team-a bob --role developer --repository 'web/**'",
    "sampan member add team-a --group platform --role maintainer",
    "sampan member add team-a --group cn=qa,dc=example,dc=com --role guest",
  ],
  async run(call, project, user) {
    const { group, repository: repositories } = call.options;
    const { id, name: role } = await roleNamed(call, call.options.role);
    await demandLimits(call);
    const who = group
      ? { member_group: { group_name: user } }
      : { member_user: { username: user } };
    const member = { role_id: id, ...who, repositories };
    await call.server.demand("POST /projects/:project/members", {
      params: { project },
      body: member,
    });
    const text = `added ${user} to ${project} as ${role}${limitText(repositories)}`;
    printDone(call, { text, json: { project, ...named(call.options, user), role, repositories } });
  },
});

const list = verb({
  name: "list",
  words: { "<PROJECT>": words["<PROJECT>"] },
  description: "List the members of a project.",
  quiet: "the names",
  examples: ["sampan member list team-a"],
  async run(call, project) {
    const members = await readAll(call.server, "GET /projects/:project/members", {
      params: { project },
    });
    await printRows(call, [members], {
      plural: `members of ${project}`,
      name: ({ entity_name }) => entity_name,
      columns: {
        NAME: ({ entity_name }) => entity_name,
        KIND: ({ entity_type }) => (entity_type === "g" ? "group" : "user"),
        ROLE: roleName,
        ...(members.some(({ repositories }) => repositories) && {
          REPOSITORIES: ({ repositories }: Partial<ApiMember>) =>
            repositories?.join(" ") ?? "(all)",
        }),
      },
    });
  },
});

const update = verb<MemberOptions & { role?: string; allRepositories?: boolean }>({
  name: "update",
  words,
  description: "Change a member's role or repository limit.",
  options: [
    roleOption,
    groupOption,
    repositoryOption,
    { flags: "--all-repositories", means: "remove the repository limit" },
  ],
  notes: roleNotes,
  examples: [
    "sampan member update team-a alice --role maintainer",
    "sampan member update team-a bob --all-repositories",
  ],
  async run(call, project, user) {
    const { role: given, repository, allRepositories } = call.options;
    if (repository && allRepositories)
      throw new CommandFailure("pass either --repository or --all-repositories, not both", 2);
    if ((given ?? repository ?? allRepositories) === undefined) {
      throw new CommandFailure(
        "nothing to update: pass --role, --repository or --all-repositories",
        2,
      );
    }
    const wanted = given === undefined ? undefined : await roleNamed(call, given);
    await demandLimits(call);
    const member = await findMember(call, project, user);
    const change = {
      role_id: wanted?.id ?? member.role_id,
      repositories: allRepositories ? [] : repository,
    };
    await call.server.demand("PUT /projects/:project/members/:member", {
      basedOn: member,
      params: { project, member: member.id },
      body: change,
    });
    const role = wanted?.name ?? roleName(member);
    const repositories = change.repositories ?? member.repositories;
    const text = `${user} is now ${role} in ${project}${limitText(repositories)}`;
    printDone(call, { text, json: { project, ...named(call.options, user), role, repositories } });
  },
});

const remove = verb<MemberOptions>({
  name: "remove",
  words,
  description: "Remove a user or a group from a project.",
  options: [groupOption],
  examples: ["sampan member remove team-a alice"],
  async run(call, project, user) {
    const { id } = await findMember(call, project, user);
    await call.server.demand("DELETE /projects/:project/members/:member", {
      params: { project, member: id },
    });
    printDone(call, {
      text: `removed ${user} from ${project}`,
      json: { project, ...named(call.options, user) },
    });
  },
});

export const memberNoun: Noun = {
  name: "member",
  description: "Manage project members and their roles.",
  verbs: [add, list, update, remove],
};

function named({ group }: MemberOptions, name: string) {
  return group ? { group: name } : { user: name };
}

async function findMember(call: Call<MemberOptions>, project: string, name: string) {
  const isGroup = call.options.group === true;
  // The server compares DNs. Harbor's filter also matches other names that contain this one.
  const request = { params: { project }, query: { entityname: name } };
  const members = await readAll(call.server, "GET /projects/:project/members", request);
  const found = members.filter(
    (member) =>
      (member.entity_type === "g") === isGroup &&
      (member.entity_name === name || member.sampan_ldap_group_dn !== undefined),
  );
  if (found.length > 1) {
    throw new CommandFailure(`several groups in ${project} are named ${name}; give the DN`);
  }
  if (found[0]?.id !== undefined) return { ...found[0], id: found[0].id };
  throw new CommandFailure(
    isGroup
      ? `group ${name} is not a member of ${project}; see sampan member list ${project}`
      : `${name} is not a member of ${project}; add the user with: sampan member add ${project} ${name}`,
  );
}

async function roleNamed({ server }: Call, given: string): Promise<{ id: number; name: string }> {
  const name = builtInRoleNamed(given);
  return name === undefined ? findRole(server, given, 2) : { id: builtInRoleIds[name], name };
}

/** Harbor has neither custom roles nor limits. It would ignore a limit, and give the whole project. */
async function demandLimits({ server, options }: Call<MemberOptions>): Promise<void> {
  if (options.repository && (await server.ask("GET /roles")).status === 404) {
    throw new CommandFailure(
      `${server.url} cannot limit a member to repositories; nothing was changed`,
    );
  }
}

function roleName({ role_id, role_name }: Partial<ApiMember>): string | undefined {
  return builtInRoleOf(role_id) ?? role_name;
}

function limitText(repositories: readonly string[] = []): string {
  return repositories.length === 0 ? "" : `, limited to ${repositories.join(" ")}`;
}
