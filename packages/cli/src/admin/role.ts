// `sampan role`: the built-in and custom roles of project members.

import {
  type ApiPermission,
  type ApiRole,
  builtInRoleNamed,
  builtInRoles,
  impliedBy,
  withImpliedPermissions,
} from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { printList } from "./client/lists.ts";
import { appendPermissions, byResource } from "./client/permissions.ts";
import { confirm, printDone, printObject, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { type Call, type Noun, type VerbOption, verb } from "./client/verb.ts";

interface RoleOptions {
  readonly from?: string;
  readonly allow?: readonly ApiPermission[];
  readonly add?: readonly ApiPermission[];
  readonly remove?: readonly ApiPermission[];
  readonly description?: string;
  readonly name?: string;
}

const words = { "<ROLE>": "the role name" } as const;

function permissionOption(flag: string, means: string): VerbOption {
  return {
    flags: `${flag} <RESOURCE:ACTIONS>`,
    means: `${means}; repeatable`,
    parse: appendPermissions,
    repeatable: true,
  };
}

const options = [
  { flags: "--from <ROLE>", means: "start with the permissions of this role" },
  permissionOption("--allow", "the role's permissions"),
  permissionOption("--remove", "permissions to leave out"),
  { flags: "--description <TEXT>", means: "what the role is for" },
];

const create = verb<RoleOptions>({
  name: "create",
  words,
  description: "Create a custom role, which members of any project can be given.",
  options,
  notes: "To list the available permissions: sampan role show admin",
  examples: [
    "sampan role create auditor --from guest --allow log:list",
    "sampan role create keeper --from admin --remove project:delete",
    "sampan role create pusher --allow repository:pull,push",
  ],
  async run(call, name) {
    const { from, allow, description } = call.options;
    if ((from ?? allow) === undefined)
      throw new CommandFailure("a role needs permissions: pass --from or --allow", 2);
    const permissions = await permissionsAfter(call, []);
    const { body } = await call.server.demand("POST /roles", {
      body: { name, description, permissions },
    });
    printDone(call, { text: `created role ${name}`, json: body, name });
  },
});

const list = verb({
  name: "list",
  description: "List the built-in and custom roles.",
  quiet: "the names",
  examples: ["sampan role list"],
  run: (call) =>
    printList(call, "GET /roles", {
      plural: "roles",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        KIND: kindOf,
        PERMISSIONS: ({ permissions }) => permissions?.length,
        DESCRIPTION: ({ description }) => description,
      },
    }),
});

const show = verb({
  name: "show",
  words,
  description: "Show a role and its permissions.",
  examples: ["sampan role show developer"],
  async run(call, name) {
    const role = await findRole(call.server, name);
    const facts = { id: role.id, kind: kindOf(role), description: role.description };
    printObject(call, { title: role.name, facts, json: role });
    if (!call.options.json)
      printDone(call, { text: listing("permissions", role.permissions), json: role });
  },
});

const update = verb<RoleOptions>({
  name: "update",
  words,
  description: "Update a custom role, for all members that have it.",
  options: [
    permissionOption("--add", "further permissions"),
    ...options,
    { flags: "--name <NAME>", means: "a new name" },
  ],
  notes: "--add and --remove change the current permissions; --from and --allow\nreplace them.",
  examples: ["sampan role update auditor --add scan:create --remove robot:list,read"],
  async run(call, given) {
    const { from, allow, add, remove, name, description } = call.options;
    const changesPermissions = (from ?? allow ?? add ?? remove) !== undefined;
    if (!changesPermissions && (name ?? description) === undefined) {
      throw new CommandFailure(
        "nothing to update: pass --add, --remove, --allow, --from, --name or --description",
        2,
      );
    }
    const before = await findRole(call.server, given);
    const permissions = changesPermissions
      ? await permissionsAfter(call, before.permissions)
      : undefined;
    const { body: after } = await call.server.demand("PUT /roles/:role", {
      basedOn: before,
      params: { role: before.id },
      body: { name, description, permissions },
    });
    const added = listing("added", without(after.permissions, before.permissions));
    const removed = listing("removed", without(before.permissions, after.permissions));
    printDone(call, { text: `updated role ${after.name}${added}${removed}`, json: after });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words,
  description: "Delete a custom role that no member has.",
  options: [yesOption],
  examples: ["sampan role delete auditor --yes"],
  async run(call, given) {
    const { id, name, built_in } = await findRole(call.server, given);
    if (!built_in) await confirm(call, `The role ${name} will be deleted.`);
    await call.server.demand("DELETE /roles/:role", { params: { role: id } });
    printDone(call, { text: `deleted role ${name}`, json: { name } });
  },
});

export const roleNoun: Noun = {
  name: "role",
  description: "Define the roles that project members can have.",
  verbs: [create, list, show, update, remove],
};

/** `exitCode` is 2 if the name was the value of an option. */
export async function findRole(
  server: ServerClient,
  given: string,
  exitCode: 1 | 2 = 1,
): Promise<ApiRole> {
  const answer = await server.ask("GET /roles", { query: { page_size: -1 } });
  // Harbor lacks the route.
  if (!answer.ok && answer.status !== 404) throw server.refused(answer);
  const wanted = builtInRoleNamed(given) ?? given.trim().toLowerCase();
  const roles = answer.ok ? answer.body : [];
  const role = roles.find(({ id, name }) => name === wanted || String(id) === wanted);
  if (role !== undefined) return role;
  const expected = `${builtInRoles.join(", ")} or another name from: sampan role list`;
  throw new CommandFailure(`role ${given} not found; expected ${expected}`, exitCode);
}

async function permissionsAfter(
  { server, options }: Call<RoleOptions>,
  current: readonly string[],
): Promise<string[]> {
  const namesOf = (given: readonly ApiPermission[] = []) =>
    given.map(({ resource, action }) => `${resource}:${action}`.toLowerCase());
  const copied = options.from === undefined ? undefined : await findRole(server, options.from, 2);
  const start = copied?.permissions ?? (options.allow ? [] : current);
  const removed = namesOf(options.remove);
  const kept = without([...start, ...namesOf(options.allow), ...namesOf(options.add)], removed);
  const known = removed.length > 0 ? (await findRole(server, "admin")).permissions : [];
  for (const permission of removed) {
    const refusal = (cause: string) =>
      new CommandFailure(`cannot remove ${permission}: ${cause}`, 2);
    if (!known.includes(permission))
      throw refusal("no such permission; see sampan role show admin");
    if (withImpliedPermissions(kept).includes(permission)) {
      throw refusal(
        permission === "project:read"
          ? "every role has it"
          : `${impliedBy[permission]} includes it`,
      );
    }
  }
  return kept;
}

function without(all: readonly string[], removed: readonly string[]): string[] {
  return all.filter((each) => !removed.includes(each));
}

function kindOf({ built_in }: Partial<ApiRole>): string {
  return built_in ? "built-in" : "custom";
}

/** Lists permissions in the form that the options take. Returns "" for none. */
function listing(title: string, permissions: readonly string[]): string {
  const pairs = permissions
    .map((each) => each.split(":"))
    .map(([resource = "", action = ""]) => ({ resource, action }));
  const lines = [...byResource(pairs)].map(([resource, actions]) => `\n  ${resource}:${actions}`);
  return lines.length === 0 ? "" : `\n${title}:${lines.join("")}`;
}
