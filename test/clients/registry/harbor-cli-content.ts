// The harbor-cli checks for robots, repositories, artifacts, labels, quotas and logs.

import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check } from "../client.ts";
import { expectEqual } from "./comparison.ts";
import type { Harbor } from "./harbor-cli-runner.ts";

interface Login {
  readonly username: string;
  readonly password: string;
}

interface Content {
  readonly harbor: Harbor;
  /** Pushes an image to PROJECT/REPOSITORY:TAG, as the administrator by default. */
  push(to: string, by?: Login): Promise<void>;
  pushFails(to: string, by?: Login): Promise<void>;
}

export async function contentChecks(harbor: Harbor, bench: Bench): Promise<readonly Check[]> {
  const { host } = bench.registry;
  const image = (await bench.images.small(bench.folder)).path;
  // Each push gets its own Docker configuration, so that logins do not leak between pushes.
  const optionsFor = async ({ username, password }: Login) => {
    const folder = await mkdtemp(join(bench.folder, "docker-"));
    const auths = { [host]: { auth: btoa(`${username}:${password}`) } };
    await writeFile(join(folder, "config.json"), JSON.stringify({ auths }));
    return { environment: { DOCKER_CONFIG: folder } };
  };
  const content: Content = {
    harbor,
    push: async (to, by = bench.registry) => {
      await run("crane", ["push", image, `${host}/${to}`], await optionsFor(by));
    },
    pushFails: async (to, by = bench.registry) => {
      const options = { ...(await optionsFor(by)), says: /DENIED|UNAUTHORIZED|40[13]/ };
      await expectRefusal("crane", ["push", image, `${host}/${to}`], options);
    },
  };
  return [
    robotCheck(content, bench),
    fleetCheck(content),
    repositoryCheck(content),
    artifactCheck(content),
    labelCheck(content),
    quotaCheck(content),
    ruleCheck(content, bench),
    logCheck(content),
    deleteCheck(content),
  ];
}

/** Creates a private project, which the last check deletes. */
async function createProject(harbor: Harbor, name: string): Promise<void> {
  await harbor.run("project", "create", name, "--storage-limit", "-1");
}

function rights(namespace: string) {
  const access = [{ resource: "repository", actions: ["push", "pull"] }];
  return { kind: "project", namespace, access };
}

function robotCheck({ harbor, push, pushFails }: Content, { folder }: Bench): Check {
  const robots = ["project", "robot", "list", "cli-robot"];
  return {
    name: "creates a project's robot, which pushes, and gives it a new secret",
    run: async () => {
      await createProject(harbor, "cli-robot");
      const file = await harbor.file("robot.json", {
        name: "ci",
        description: "builds",
        duration: 30,
        level: "project",
        permissions: [rights("cli-robot")],
      });
      await harbor.run("project", "robot", "create", "-r", file, "--export-to-file");
      const username = "robot$cli-robot+ci";
      const secretFile = await readFile(join(folder, `${username}-secret.json`), "utf8");
      const first = { username, password: JSON.parse(secretFile).secret };
      await push("cli-robot/app:1", first);
      const [robot] = await harbor.read(...robots);
      expectEqual(robot.description, "builds", "description");
      const second = { username, password: "Sail-away-1" };
      await harbor.run("project", "robot", "refresh", `${robot.id}`, "--secret", second.password);
      await pushFails("cli-robot/app:2", first);
      await push("cli-robot/app:2", second);
      await harbor.run("project", "robot", "delete", "ci", "--project", "cli-robot");
      expectEqual(`${(await harbor.read(...robots)).length}`, "0", "robots that are left");
    },
  };
}

function fleetCheck({ harbor }: Content): Check {
  return {
    name: "creates a robot of the system and deletes it",
    run: async () => {
      await createProject(harbor, "cli-fleet");
      const file = await harbor.file("fleet.json", {
        name: "cli-fleet",
        description: "mirrors",
        duration: -1,
        level: "system",
        permissions: [
          rights("cli-fleet"),
          {
            kind: "system",
            namespace: "/",
            access: [{ resource: "project", actions: ["list"] }],
          },
        ],
      });
      await harbor.run("robot", "create", "-r", file, "--export-to-file");
      const robots = await harbor.read("robot", "list");
      const robot = robots.find((one: { name: string }) => one.name === "robot$cli-fleet");
      expectEqual(`${robot?.permissions.length}`, "2", "kinds of permissions");
      await harbor.run("robot", "delete", "robot$cli-fleet");
    },
  };
}

function repositoryCheck({ harbor, push }: Content): Check {
  const repository = "cli-repository/deep/app";
  return {
    name: "lists, describes, finds and deletes a repository",
    run: async () => {
      await createProject(harbor, "cli-repository");
      await push(`${repository}:1`);
      const [listed] = await harbor.read("repo", "list", "cli-repository");
      expectEqual(listed.name, repository, "name");
      await harbor.run("repo", "update", repository, "--description", "what it is for");
      const one = await harbor.read("repo", "view", repository);
      expectEqual(one.description, "what it is for", "description");
      const found = await harbor.read("repo", "search", "deep/app");
      expectEqual(`${found.repository.length}`, "1", "repositories that are found");
      await harbor.run("repo", "delete", repository);
      const left = await harbor.run("repo", "list", "cli-repository");
      expectEqual(left.trim(), "No repositories found", "what is left");
    },
  };
}

function artifactCheck({ harbor, push }: Content): Check {
  const repository = "cli-artifact/app";
  const tags = async () => {
    const found = await harbor.read("artifact", "tags", "list", `${repository}:1`);
    return found.map((tag: { name: string }) => tag.name).sort();
  };
  return {
    name: "reads an artifact, adds and deletes a tag, and deletes the artifact",
    run: async () => {
      await createProject(harbor, "cli-artifact");
      await push(`${repository}:1`);
      const artifact = await harbor.read("artifact", "view", `${repository}:1`);
      expectEqual(artifact.type, "IMAGE", "type");
      await harbor.run("artifact", "tags", "create", `${repository}:1`, "stable");
      expectEqual(`${await tags()}`, "1,stable", "tags");
      await harbor.run("artifact", "tags", "delete", `${repository}:1`, "stable");
      expectEqual(`${await tags()}`, "1", "tags afterwards");
      await harbor.run("artifact", "delete", `${repository}@${artifact.digest}`);
      await harbor.fails(/NotFound/, "artifact", "view", `${repository}:1`);
    },
  };
}

function labelCheck({ harbor, push }: Content): Check {
  const artifact = "cli-label/app:1";
  return {
    name: "creates a label, puts it on an artifact and takes it off",
    run: async () => {
      await createProject(harbor, "cli-label");
      await push(artifact);
      await harbor.run("label", "create", "--name", "cli-label", "--color", "#48960C");
      await harbor.run("artifact", "label", "add", artifact, "cli-label");
      const [label] = await harbor.read("artifact", "label", "list", artifact);
      expectEqual(label.name, "cli-label", "label");
      await harbor.run("artifact", "label", "delete", artifact, "cli-label");
      await harbor.run("label", "delete", "cli-label");
      await harbor.fails(/no labels found/, "label", "list", "--match", "name=cli-label");
    },
  };
}

function quotaCheck({ harbor, push, pushFails }: Content): Check {
  return {
    name: "lowers a project's quota, and a push over it is rejected",
    run: async () => {
      await createProject(harbor, "cli-quota");
      const project = ["--project-name", "cli-quota"];
      await harbor.run("quota", "update", ...project, "--storage", "1MiB");
      const quota = await harbor.read("quota", "view", ...project);
      expectEqual(`${quota.hard.storage}`, `${1024 ** 2}`, "limit");
      await pushFails("cli-quota/app:1");
      await harbor.run("quota", "update", `${quota.id}`, "--storage", "-1");
      await push("cli-quota/app:1");
    },
  };
}

/** harbor-cli creates rules only interactively, so this one is created through the API. */
function ruleCheck({ harbor }: Content, { registry }: Bench): Check {
  const selector = (decoration: string) => [{ kind: "doublestar", decoration, pattern: "**" }];
  return {
    name: "lists the rules that make tags immutable",
    run: async () => {
      await createProject(harbor, "cli-rule");
      const login = btoa(`${registry.username}:${registry.password}`);
      const answer = await fetch(
        `http://${registry.host}/api/v2.0/projects/cli-rule/immutabletagrules`,
        {
          method: "POST",
          headers: { authorization: `Basic ${login}`, "content-type": "application/json" },
          body: JSON.stringify({
            action: "immutable",
            template: "immutable_template",
            scope_selectors: { repository: selector("repoMatches") },
            tag_selectors: selector("matches"),
          }),
        },
      );
      expectEqual(`${answer.status}`, "201", "status");
      const [rule] = await harbor.read("tag", "immutable", "list", "cli-rule");
      expectEqual(rule.tag_selectors[0].pattern, "**", "pattern");
    },
  };
}

function logCheck({ harbor }: Content): Check {
  return {
    name: "reads the log of all projects and of one, and what is scheduled",
    run: async () => {
      const query = ["-q", "operation=create"];
      const all = await harbor.read("logs", ...query, "--page-size", "1");
      expectEqual(all[0].operation, "create", "operation");
      const own = await harbor.read("project", "logs", "cli-artifact", ...query);
      expectEqual(own.at(-1).resource, "cli-artifact", "what was created first");
      await harbor.read("schedule", "list");
      await harbor.run("jobservice", "queues", "list");
    },
  };
}

function deleteCheck({ harbor }: Content): Check {
  const projects = ["robot", "fleet", "repository", "artifact", "label", "quota", "rule"];
  return {
    name: "deletes projects with all their content",
    run: async () => {
      const names = projects.map((name) => `cli-${name}`);
      await harbor.run("project", "delete", "--force", ...names);
      const left = await harbor.run("project", "list", "--fuzzy", "name=cli-");
      expectEqual(left.trim(), "No projects found", "what is left");
    },
  };
}
