// `helm repo add` on a private project, and on a proxy cache and a virtual project of a second registry.

import { deepEqual, equal } from "node:assert/strict";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expectRefusal, run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check, Client } from "../client.ts";
import { helm, helmEnvironment } from "./helm.ts";
import { administrator, type RegistryUnderTest, startSampan } from "./registry-under-test.ts";

export const helmRepository: Client = {
  ...helm,
  name: "helm-repository",
  onlyWay: "http",
  notInShortRun: true,
  prepare,
};

const { username, password } = administrator;
const login = ["--username", username, "--password", password];
const description = 'says "hi": [*a, &b] # {{ c }} \\ 😀';
const plus = "1.1.0+build.5";

async function api(
  { host }: RegistryUnderTest,
  method: string,
  path: string,
  body: object,
): Promise<string> {
  const headers = {
    authorization: `Basic ${btoa(`${username}:${password}`)}`,
    "content-type": "application/json",
  };
  const response = await fetch(`http://${host}/api/v2.0${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  equal(response.ok, true, await response.text());
  return response.headers.get("location")?.split("/").at(-1) ?? "";
}

async function prepare({ folder, atEnd }: Bench): Promise<readonly Check[]> {
  const start = async (name: string) => {
    await mkdir(join(folder, name));
    const sampan = await startSampan(join(folder, name));
    atEnd(() => sampan.stop());
    return sampan;
  };
  const origin = await start("origin");
  const url = `http://${origin.host}/chartrepo/team-a`;
  const options = { environment: helmEnvironment(folder), directory: folder };
  const tool = (...args: string[]) => run("helm", args, options);
  const refused = (says: RegExp, ...args: string[]) =>
    expectRefusal("helm", args, { ...options, says });
  const expectSame = async (copy: string, file: string) =>
    deepEqual(await readFile(join(folder, copy, file)), await readFile(join(folder, file)));

  async function writeChart(name: string, fields: object): Promise<void> {
    await mkdir(join(folder, name), { recursive: true });
    await writeFile(
      join(folder, name, "Chart.yaml"),
      JSON.stringify({ apiVersion: "v2", name, ...fields }),
    );
  }
  async function push(path: string, version: string): Promise<void> {
    const annotations = { "example.com/notes": "a\n- b: \u2028\0" };
    await writeChart("app", { version, description, annotations, maintainers: [{ name: "Ann" }] });
    await tool("package", "app");
    await writeFile(join(folder, `app-${version}.tgz.prov`), `provenance of ${version}`);
    await tool(
      "push",
      `app-${version}.tgz`,
      `oci://${origin.host}/${path}`,
      "--plain-http",
      ...login,
    );
  }
  async function pull(chart: string, version: string): Promise<void> {
    await mkdir(join(folder, "pulled"));
    await tool("pull", chart, "--prov", "--destination", "pulled");
    for (const type of ["tgz", "tgz.prov"]) await expectSame("pulled", `app-${version}.${type}`);
    await rm(join(folder, "pulled"), { recursive: true });
  }
  async function search(repository: string): Promise<string[]> {
    await tool("repo", "update", repository, "--fail-on-repo-update-fail");
    const found: Record<string, string>[] = JSON.parse(
      await tool("search", "repo", `${repository}/`, "-l", "-o", "json"),
    );
    for (const chart of found) equal(chart["description"], description);
    return found.map(({ name, version }) => `${name} ${version}`);
  }

  return [
    {
      name: "adds a private project only with a login, and finds new charts after an update",
      async run() {
        await refused(/401/, "repo", "add", "team", url);
        await tool("repo", "add", "team", url, ...login);
        await push("team-a", "1.0.0");
        await push("team-a", plus);
        await push("team-a/web", "3.0.0");
        deepEqual(await search("team"), [
          `team/app ${plus}`,
          "team/app 1.0.0",
          "team/web/app 3.0.0",
        ]);
      },
    },
    {
      name: "pulls charts of the same name, with their provenance",
      async run() {
        await pull("team/app", plus);
        await pull("team/web/app", "3.0.0");
      },
    },
    {
      name: "updates dependencies from the project and from a folder",
      async run() {
        await tool("repo", "add", "web", `${url}/web`, ...login);
        for (const [repository, version] of [
          [url, plus],
          [`${url}/web`, "3.0.0"],
        ]) {
          await writeChart("parent", {
            version: "1.0.0",
            dependencies: [{ name: "app", version: ">=1", repository }],
          });
          await tool("dependency", "update", "parent");
          await expectSame("parent/charts", `app-${version}.tgz`);
        }
      },
    },
    {
      name: "shows why a pull policy refuses a chart",
      async run() {
        const requireSignature = (value: string) =>
          api(origin, "PUT", "/projects/team-a", {
            metadata: { enable_content_trust_cosign: value },
          });
        await requireSignature("true");
        await refused(/412.*sign/, "pull", "team/app");
        await requireSignature("false");
      },
    },
    {
      name: "pulls through a proxy cache and a virtual project while the upstream is stopped",
      async run() {
        await push("library", "4.0.0");
        const cache = await start("cache-site");
        const id = await api(cache, "POST", "/registries", {
          name: "up",
          type: "harbor",
          url: `http://${origin.host}`,
        });
        await api(cache, "POST", "/projects", {
          project_name: "hub",
          public: true,
          registry_id: Number(id),
        });
        await api(cache, "POST", "/projects", {
          project_name: "all",
          public: true,
          virtual_members: ["team-a", "hub"],
        });
        const urlOf = (project: string) => `http://${cache.host}/chartrepo/${project}/library`;
        await pull(`${urlOf("hub")}/charts/app-4.0.0.tgz`, "4.0.0");
        await tool("repo", "add", "hub", urlOf("hub"));
        // The cache stores the chart after it has answered.
        await waitFor("the cached chart", async () => (await search("hub")).length > 0);
        await origin.stop();
        await tool("repo", "add", "all", urlOf("all"));
        for (const project of ["hub", "all"]) {
          deepEqual(await search(project), [`${project}/app 4.0.0`]);
          await pull(`${project}/app`, "4.0.0");
        }
      },
    },
  ];
}
