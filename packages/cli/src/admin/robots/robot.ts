// `sampan robot`: robot accounts and their permissions.

import type { BodyOf } from "@sampan/registry/api";
import type { ApiPermission, ApiRobot, ApiRobotPermission } from "@sampan/registry/schema";
import { pullSecretYaml } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { printable, printJson } from "../../output.ts";
import { printList } from "../client/lists.ts";
import { appendPermissions, byResource } from "../client/permissions.ts";
import { confirm, printDone, printObject, yesOption } from "../client/results.ts";
import { findRobot, robotsQuery, robotWord } from "../client/robots.ts";
import { parseLifetime, wholeSeconds } from "../client/times.ts";
import { append, type Call, type Noun, type VerbOption, verb } from "../client/verb.ts";
import { robotIdentityNoun } from "./identity.ts";
import { type PullSecretOptions, pullSecretHost, pullSecretOption } from "./pull-secret.ts";

interface UpdateOptions {
  readonly project?: readonly string[];
  readonly allow?: readonly ApiPermission[];
  readonly allowSystem?: readonly ApiPermission[];
  readonly repository?: readonly string[];
  readonly allRepositories?: boolean;
  readonly description?: string;
}

interface CreateOptions extends UpdateOptions, PullSecretOptions {
  readonly expires?: number;
}

const permissionOptions: readonly VerbOption[] = [
  {
    flags: "--project <NAME>",
    means: "project to grant access to, or '*'; repeatable",
    parse: append,
    repeatable: true,
  },
  {
    flags: "--allow <RESOURCE:ACTIONS>",
    means: "permissions in those projects; repeatable",
    parse: appendPermissions,
    repeatable: true,
  },
  {
    flags: "--repository <PATTERN>",
    means: "limit them to these repositories; repeatable",
    parse: append,
    repeatable: true,
  },
  {
    flags: "--allow-system <RESOURCE:ACTIONS>",
    means: "system-level permissions; repeatable",
    parse: appendPermissions,
    repeatable: true,
  },
];
const descriptionOption: VerbOption = {
  flags: "--description <TEXT>",
  means: "description of the account",
};

const renewalDaysDefault = 30;

const create = verb<CreateOptions>({
  name: "create",
  words: { "<NAME>": "a short name, such as ci" },
  description: "Create a robot account. Its secret is shown once.",
  options: [
    ...permissionOptions,
    {
      flags: "--expires <DAYS>",
      means: "lifetime in days (30, 2w), or never; default: set by the server",
      parse: parseLifetime,
    },
    descriptionOption,
    pullSecretOption,
  ],
  quiet: "the secret",
  notes: `With a single --project, the robot belongs to that project and the project's
admins can manage it. Otherwise it is a system robot. Without --allow it can
push and pull. To list the available permissions: sampan robot permissions
--repository switches off permissions for the project as a whole, such as
member:create. In a public project, everyone can still pull everything.`,
  examples: [
    "sampan robot create ci --project team-a",
    "sampan robot create web --project team-a --repository 'web/**'",
    "sampan robot create scan --project '*' --allow repository:pull,list",
    "sampan robot create ci --project team-a -q | docker login \\",
    "    -u 'robot$team-a+ci' --password-stdin registry.example.com",
  ],
  async run(call, name) {
    const host = await pullSecretHost(call);
    const { body: robot } = await call.server.demand("POST /robots", { body: robotOf(name, call) });
    if (host !== null) return call.terminal.out(pullSecretYaml(host, robot));
    const lines = [`created ${robot.name} (expires: ${endOf(robot.expires_at)})`];
    lines.push(`its secret, shown only once: ${robot.secret}`);
    printDone(call, { text: lines.join("\n"), json: robot, name: robot.secret });
  },
});

const list = verb<{ project?: string }>({
  name: "list",
  description: "List robot accounts. Lists system robots unless --project is given.",
  options: [{ flags: "--project <NAME>", means: "list this project's robots" }],
  quiet: "the names",
  examples: ["sampan robot list", "sampan robot list --project team-a"],
  async run(call) {
    await printList(call, "GET /robots", {
      query: await robotsQuery(call.server, call.options.project),
      plural: "robots",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        STATE: stateOf,
        EXPIRES: ({ expires_at }) => endOf(expires_at),
        PROJECTS: projectsOf,
        DESCRIPTION: ({ description }) => description,
      },
    });
  },
});

const show = verb({
  name: "show",
  words: robotWord,
  description: "Show a robot account and its permissions.",
  examples: ["sampan robot show team-a+ci"],
  async run(call, given) {
    const robot = await findRobot(call.server, given);
    printObject(call, {
      title: String(robot.name),
      facts: {
        state: stateOf(robot),
        expires: endOf(robot.expires_at),
        created: wholeSeconds(robot.creation_time),
        description: robot.description,
        ...describePermissions(robot),
      },
      json: robot,
    });
  },
});

const update = verb<UpdateOptions>({
  name: "update",
  words: robotWord,
  description: "Update the permissions or description of a robot account. The secret is unchanged.",
  options: [
    ...permissionOptions,
    { flags: "--all-repositories", means: "remove the repository limit" },
    descriptionOption,
  ],
  notes: `Each option replaces the current value; everything else is unchanged.
To change the expiry date, use: sampan robot renew`,
  examples: [
    "sampan robot update team-a+ci --allow repository:pull",
    "sampan robot update scan --project team-a --project team-b",
  ],
  async run(call, given) {
    const { description, project, allow, allowSystem, repository, allRepositories } = call.options;
    if (repository && allRepositories) {
      throw new CommandFailure("pass either --repository or --all-repositories, not both", 2);
    }
    if (
      (description ?? project ?? allow ?? allowSystem ?? repository ?? allRepositories) ===
      undefined
    ) {
      const all = "--allow, --project, --repository, --allow-system or --description";
      throw new CommandFailure(`nothing to update: pass ${all}`, 2);
    }
    const robot = await findRobot(call.server, given);
    const { id = 0, name = given } = robot;
    const permissions = permissionsAfter(robot, call.options);
    const changed = { ...robot, permissions, description: description ?? robot.description ?? "" };
    await call.server.demand("PUT /robots/:robot", {
      basedOn: robot,
      params: { robot: id },
      body: changed,
    });
    const rights = Object.entries(describePermissions(changed)).map(
      ([where, what]) => `${where}: ${what}`,
    );
    printDone(call, {
      text: [`updated ${name}; its permissions are:`, ...rights].join("\n"),
      json: changed,
    });
  },
});

const refresh = verb<PullSecretOptions>({
  name: "refresh",
  words: robotWord,
  description:
    "Generate a new secret for a robot account. The old secret stops working immediately.",
  options: [pullSecretOption],
  quiet: "the secret",
  examples: [
    "sampan robot refresh team-a+ci",
    "sampan robot refresh team-a+ci --kubernetes-secret | kubectl apply -f -",
  ],
  async run(call, given) {
    const host = await pullSecretHost(call);
    const { id = 0, name = given } = await findRobot(call.server, given);
    const { body } = await call.server.demand("PATCH /robots/:robot", {
      params: { robot: id },
      body: { secret: "" },
    });
    const secret = body.secret ?? "";
    if (host !== null) return call.terminal.out(pullSecretYaml(host, { name, secret }));
    const text = `${name} has a new secret, shown only once: ${secret}`;
    printDone(call, { text, json: { name, secret }, name: secret });
  },
});

const renew = verb<{ expires?: number }>({
  name: "renew",
  words: robotWord,
  description:
    "Extend the lifetime of a robot account. It may already have expired. The secret is " +
    "unchanged.",
  options: [
    {
      flags: "--expires <DAYS>",
      means: `days from today, or never; default: ${renewalDaysDefault}`,
      parse: parseLifetime,
    },
  ],
  examples: ["sampan robot renew team-a+ci --expires 90"],
  async run(call, given) {
    const robot = await findRobot(call.server, given);
    const { id = 0, name = given } = robot;
    const { expires = renewalDaysDefault } = call.options;
    // Harbor counts the duration in whole days from the creation time.
    const duration = expires === -1 ? -1 : daysSince(robot.creation_time) + expires;
    await call.server.demand("PUT /robots/:robot", {
      basedOn: robot,
      params: { robot: id },
      body: { ...robot, duration },
    });
    const { expires_at: end } = await findRobot(call.server, given);
    printDone(call, {
      text: `renewed ${name} (expires: ${endOf(end)})`,
      json: { name, expires_at: end },
    });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: robotWord,
  description: "Delete a robot account.",
  options: [yesOption],
  examples: ["sampan robot delete team-a+ci --yes"],
  async run(call, given) {
    const { id = 0, name = given } = await findRobot(call.server, given);
    await confirm(call, `Clients that log in as ${name} will stop working.`);
    await call.server.demand("DELETE /robots/:robot", { params: { robot: id } });
    printDone(call, { text: `deleted ${name}`, json: { name } });
  },
});

const permissions = verb({
  name: "permissions",
  description: "List the permissions that can be granted to robot accounts.",
  examples: ["sampan robot permissions"],
  async run(call) {
    const { body: catalog } = await call.server.demand("GET /permissions");
    if (call.options.json === true) return printJson(call.terminal, catalog);
    const rows = (flag: string, rights: readonly ApiPermission[] = []) =>
      [...byResource(rights)].map(([resource, actions]) => [`${flag} ${resource}:${actions}`]);
    const all = [...rows("--allow", catalog.project), ...rows("--allow-system", catalog.system)];
    call.terminal.out(`${all.map((row) => printable(row.join(""))).join("\n")}\n`);
  },
});

export const robotNoun: Noun = {
  name: "robot",
  description:
    "Create and manage robot accounts. A robot account has its own permissions and expiry " +
    "date, for use in automation.",
  verbs: [
    create,
    list,
    show,
    update,
    refresh,
    renew,
    switchVerb("enable", false),
    switchVerb("disable", true),
    remove,
    permissions,
  ],
  nouns: [robotIdentityNoun],
};

function switchVerb(name: string, disable: boolean) {
  return verb({
    name,
    words: robotWord,
    description: disable
      ? "Disable a robot account. Its secret works again if the account is enabled."
      : "Enable a disabled robot account.",
    examples: [`sampan robot ${name} team-a+ci`],
    async run(call, given) {
      const robot = await findRobot(call.server, given);
      const { id = 0, name: fullName = given } = robot;
      await call.server.demand("PUT /robots/:robot", {
        basedOn: robot,
        params: { robot: id },
        body: { ...robot, disable },
      });
      const text = `${fullName} is ${disable ? "disabled" : "enabled"}`;
      printDone(call, { text, json: { name: fullName, disabled: disable } });
    },
  });
}

function robotOf(name: string, { options }: Call<CreateOptions>): BodyOf<"POST /robots"> {
  const { project: projects = [], allow = pushAndPull, allowSystem = [] } = options;
  if (projects.length === 0 && allowSystem.length === 0) {
    throw new CommandFailure(
      "the robot account needs a scope: pass --project NAME or --allow-system",
      2,
    );
  }
  if (projects.length === 0)
    rejectUnused(
      { "--allow": options.allow, "--repository": options.repository },
      "without --project",
    );
  const permissions = projects.map((namespace) => ({
    kind: "project" as const,
    namespace,
    access: allow,
    repositories: options.repository,
  }));
  const system = { kind: "system", namespace: "/", access: allowSystem } as const;
  const isOfProject = projects.length === 1 && projects[0] !== "*" && allowSystem.length === 0;
  return {
    name,
    level: isOfProject ? "project" : "system",
    ...(options.expires === undefined ? {} : { duration: options.expires }),
    description: options.description ?? "",
    disable: false,
    permissions: allowSystem.length === 0 ? permissions : [...permissions, system],
  };
}

function permissionsAfter(
  { name, permissions = [] }: Partial<ApiRobot>,
  { project, allow, allowSystem, repository, allRepositories }: UpdateOptions,
): ApiRobotPermission[] {
  const own = permissions.filter(({ kind }) => kind === "project");
  const limit = allRepositories ? [] : repository;
  const added = (namespace: string): ApiRobotPermission => {
    const problem = `${name} has no permissions in ${namespace} yet`;
    if (allow === undefined) throw new CommandFailure(`${problem}; grant some with --allow`, 2);
    if (limit === undefined && own.some(({ repositories }) => repositories)) {
      throw new CommandFailure(`${problem}; pass --repository or --all-repositories`, 2);
    }
    return { kind: "project", namespace, access: [] };
  };
  const projects = [...new Set(project ?? own.map(({ namespace }) => namespace))]
    .flatMap((namespace) => {
      const before = own.filter((each) => each.namespace === namespace);
      const limits = new Set(before.map(({ repositories }) => String(repositories)));
      if (allow !== undefined && limit === undefined && limits.size > 1) {
        const problem = `${name} has several repository limits in ${namespace}`;
        throw new CommandFailure(`${problem}; pass --repository or --all-repositories`, 2);
      }
      return before.length > 0 ? before : added(namespace);
    })
    .map((each) => ({
      ...each,
      access: [...(allow ?? each.access)],
      ...(limit && { repositories: [...limit] }),
    }));
  if ((allow ?? repository) !== undefined && projects.length === 0) {
    const flag = allow ? "--allow" : "--repository";
    throw new CommandFailure(`${name} has no project for ${flag} to apply to; pass --project`, 2);
  }
  const system = allowSystem ?? permissions.findLast(({ kind }) => kind === "system")?.access;
  if (system === undefined) return projects;
  return [...projects, { kind: "system", namespace: "/", access: [...system] }];
}

const pushAndPull: readonly ApiPermission[] = [
  { resource: "repository", action: "pull" },
  { resource: "repository", action: "push" },
];

function stateOf({ disable, expires_at: end = -1 }: Partial<ApiRobot>): string {
  if (disable === true) return "disabled";
  return end !== -1 && end * 1000 < Date.now() ? "expired" : "enabled";
}

function daysSince(time = new Date().toISOString()): number {
  return Math.ceil((Date.now() - Date.parse(time)) / (24 * 60 * 60_000));
}

/** Formats an expiry time given in Unix seconds; -1 means never. */
function endOf(moment: number | undefined): string | undefined {
  if (moment === undefined) return undefined;
  return moment === -1 ? "never" : wholeSeconds(new Date(moment * 1000).toISOString());
}

function projectsOf({ permissions = [] }: Partial<ApiRobot>): string {
  return permissions
    .filter(({ kind }) => kind === "project")
    .map(scopeOf)
    .join(" ");
}

function scopeOf({ namespace, repositories = [] }: ApiRobotPermission): string {
  return repositories.map((pattern) => `${namespace}/${pattern}`).join(" ") || namespace;
}

function describePermissions({ permissions = [] }: Partial<ApiRobot>): Record<string, string> {
  const facts = permissions.map((permission) => {
    const { kind, access = [] } = permission;
    const rights = [...byResource(access)].map(([resource, actions]) => `${resource}:${actions}`);
    return [
      kind === "system" ? "in the system" : `in ${scopeOf(permission)}`,
      rights.join(" "),
    ] as const;
  });
  return Object.fromEntries(facts);
}
