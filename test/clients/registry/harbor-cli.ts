// harbor-cli: checks its non-interactive commands. go-client.ts covers the rest of the API.

import type { Bench, Check, Client } from "../client.ts";
import { expectEqual } from "./comparison.ts";
import { crane } from "./crane.ts";
import { contentChecks } from "./harbor-cli-content.ts";
import { createHarbor, type Harbor, program } from "./harbor-cli-runner.ts";

export const harborCli: Client = {
  name: "harbor-cli",
  needs: [
    {
      command: program,
      advice: "install it from the Harbor project, or set HARBOR_CLI to its path",
    },
    ...crane.needs,
  ],
  needsRoot: false,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const harbor = createHarbor(bench);
  return [
    loginCheck(bench, harbor),
    systemCheck(harbor),
    projectCheck(harbor),
    peopleCheck(harbor),
    registryCheck(bench, harbor),
    ...(await contentChecks(harbor, bench)),
  ];
}

function loginCheck({ registry }: Bench, harbor: Harbor): Check {
  const login = ["login", `http://${registry.host}`, "-u", registry.username, "-p"];
  return {
    name: "cannot log in with a wrong password, and logs in",
    run: async () => {
      await harbor.fails(/authentication failed/, ...login, "wrong-password");
      await harbor.run(...login, registry.password);
    },
  };
}

function systemCheck(harbor: Harbor): Check {
  return {
    name: "reads health and system info, and changes a setting",
    run: async () => {
      expectEqual((await harbor.read("health")).status, "healthy", "health");
      await harbor.read("info");
      const restriction = async () =>
        (await harbor.read("config", "view")).project_creation_restriction;
      const apply = async (value: string) => {
        const file = await harbor.file("settings.json", { project_creation_restriction: value });
        await harbor.run("config", "apply", "-f", file, "--yes");
      };
      const before = await restriction();
      await apply("adminonly");
      expectEqual(await restriction(), "adminonly", "who may create projects");
      await apply(before);
    },
  };
}

function projectCheck(harbor: Harbor): Check {
  return {
    name: "creates, lists, changes and deletes a project, and reads its summary",
    run: async () => {
      const create = ["project", "create", "cli-project", "--storage-limit"];
      await harbor.run(...create, `${10 * 1024 ** 3}`);
      await harbor.fails(/already exist|conflict/i, ...create, "-1");
      const [listed] = await harbor.read("project", "list", "--name", "cli-project");
      expectEqual(listed.metadata.public, "false", "public");
      await harbor.run("project", "config", "update", "cli-project", "--public", "true");
      const project = await harbor.read("project", "view", "cli-project");
      expectEqual(project.metadata.public, "true", "public after the change");
      const { summary } = await harbor.read("project", "summary", "cli-project");
      expectEqual(`${summary.quota.hard.storage}`, `${10 * 1024 ** 3}`, "storage limit");
      await harbor.run("project", "delete", "cli-project");
      await harbor.fails(/does not exist/, "project", "view", "cli-project");
    },
  };
}

function peopleCheck(harbor: Harbor): Check {
  const members = async () => {
    const list = await harbor.read("project", "member", "list", "cli-people");
    return list
      .map((member: { entity_name: string; role_name: string }) =>
        [member.entity_name, member.role_name].join(" "),
      )
      .sort()
      .join(", ");
  };
  const member = (verb: string, ...args: string[]) =>
    harbor.run("project", "member", verb, "cli-people", ...args);
  return {
    name: "creates a user, adds it to a project and removes both",
    run: async () => {
      await harbor.run("project", "create", "cli-people", "--storage-limit", "-1");
      await harbor.run(
        ...["user", "create", "--username", "cli-user", "--email", "cli-user@sampan.example"],
        ...["--realname", "Test User", "--password", "Sail-away-1", "--comment", "sails"],
      );
      const found = await harbor.read("user", "list", "-q", "username=cli-user");
      expectEqual(found[0].realname, "Test User", "real name");
      // harbor-cli adds one to the number, and role 3 is guest.
      await member("create", "--username", "cli-user", "--roleid", "2");
      expectEqual(await members(), "admin projectAdmin, cli-user guest", "members");
      await member("delete", "--username", "cli-user");
      expectEqual(await members(), "admin projectAdmin", "members afterwards");
      await harbor.run("user", "delete", "cli-user");
      await harbor.run("project", "delete", "cli-people");
    },
  };
}

/** Registers this registry as its own remote. */
function registryCheck({ registry }: Bench, harbor: Harbor): Check {
  const create = (secret: string) => [
    ...["registry", "create", "--name", "cli-other", "--type", "harbor", "--description", "here"],
    ...["--url", `http://${registry.host}`, "--credential-type", "basic"],
    ...["--credential-access-key", registry.username, "--credential-access-secret", secret],
  ];
  return {
    name: "adds a remote registry only with valid credentials, and deletes it",
    run: async () => {
      await harbor.fails(/failed to create/, ...create("wrong-word"));
      await harbor.run(...create(registry.password));
      const [other] = await harbor.read("registry", "list");
      const { access_secret: secret } = other.credential;
      expectEqual(`${other.name} ${other.status} ${secret}`, "cli-other healthy *****", "it");
      await harbor.run("registry", "delete", "cli-other");
    },
  };
}
