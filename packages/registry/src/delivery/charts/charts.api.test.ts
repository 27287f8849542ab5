// Chart repositories over HTTP. test/clients/registry/helm-repository.ts runs Helm against them.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { loadYaml } from "@sampan/env/parse/yaml";
import { mediaTypes } from "@sampan/oci/model";
import { type Content, content } from "@sampan/oci/testing";
import { drainOutbox } from "../../access/api/testing/audit-entries.ts";
import { helmTypePrefix } from "../../base/core/chart-format.ts";
import { adminLogin, openProxyWorld } from "../../remote/proxy-cache/testing/proxy-world.ts";
import { parseChartFile, urlOf } from "./chart.core.ts";

/** `team` is a private project. The archive of a chart holds the name of its repository. */
async function open(context: TestContext) {
  const world = await openProxyWorld(context, { hasLogins: true });
  async function api(method: string, path: string, body?: object) {
    const answer = await world.api(method, path, body);
    ok(answer.status < 300, answer.body.toString());
    return JSON.parse(answer.body.toString() || "null");
  }
  await api("POST", "/projects", { project_name: "team" });
  const get = (path: string, authorization: string | null = adminLogin) =>
    world.send("GET", `/chartrepo/${path}`, { headers: authorization ? { authorization } : {} });
  return {
    world,
    api,
    get,
    async index(
      path: string,
      login?: string | null,
    ): Promise<Record<string, Record<string, unknown>[]>> {
      const index = loadYaml((await get(`${path}/index.yaml`, login)).body.toString());
      return (index as { entries: Record<string, Record<string, unknown>[]> }).entries;
    },
    async push(
      name: string,
      tags = ["1.0.0"],
      metadata: unknown = {},
      type = `${helmTypePrefix}config.v1+json`,
    ) {
      const headers = { authorization: adminLogin, "content-type": mediaTypes.ociManifest };
      const upload = async ({ mediaType, digest, bytes }: Content) => {
        await world.send("POST", `/v2/${name}/blobs/uploads/?digest=${digest}`, {
          headers,
          body: bytes,
        });
        return { mediaType, digest, size: bytes.length };
      };
      const config = await upload(content(type, Buffer.from(JSON.stringify(metadata))));
      const archive = await upload(
        content(`${helmTypePrefix}chart.content.v1.tar+gzip`, Buffer.from(name)),
      );
      const body = JSON.stringify({ schemaVersion: 2, config, layers: [archive] });
      for (const tag of tags)
        equal(
          (await world.send("PUT", `/v2/${name}/manifests/${tag}`, { headers, body })).status,
          201,
        );
      return archive.digest;
    },
  };
}

test("the URL of a chart names exactly that repository and version", () => {
  equal(urlOf("app-2", "1.0.0+b"), "charts/app-2-1.0.0+b.tgz");
  for (const path of ["app", "app-1.0.0", "app-v2", "charts", "charts/charts/app", "a/b-1.2"]) {
    for (const version of ["2.0.0", "1.0.0-2.0.0", "v1.0.0-rc.1+b.5", "3", "1.0.0-a.tgz"]) {
      deepEqual(parseChartFile(urlOf(path, version)), {
        path,
        tag: version.replace("+", "_"),
        part: "archive",
      });
    }
  }
});

test("an index has each version once, and only metadata that Helm can read", async (context) => {
  const { push, index, api, get } = await open(context);
  deepEqual(await index("team"), {});
  const description = '"\n  evil: [*a, !!x]\u2028\x85\x7f\0 😀';
  const odd = {
    urls: ["http://127.0.0.1:1"],
    appVersion: 1,
    maintainers: [null, { name: "a", age: 1 }],
  };
  const digest = await push("team/app", ["1.0.0_b", "1.0", "latest"], { description, ...odd });
  await push("team/image", ["1.0.0"], {}, mediaTypes.ociConfig);
  await push(
    "team/web/app",
    Array.from({ length: 201 }, (_, patch) => `1.0.${patch}`),
    null,
  );
  const all = await index("team");
  deepEqual(
    Object.entries(all).map(([name, { length }]) => `${name} ${length}`),
    ["app 1", "web/app 201"],
  );
  const { created, ...entry } = all["app"]?.[0] ?? {};
  deepEqual(entry, {
    name: "app",
    version: "1.0.0+b",
    urls: ["charts/app-1.0.0+b.tgz"],
    digest: digest.slice(7),
    description,
    maintainers: [{ name: "a" }],
  });
  for (const file of [
    "charts/image-1.0.0.tgz",
    "charts/app-9.0.0.tgz",
    "charts/A-1.0.0.tgz",
    "x",
    "",
  ])
    equal((await get(`team/${file}`)).status, 404, file);
  await api("DELETE", "/projects/team/repositories/web%252Fapp");
  deepEqual(await index("team/web"), {});
});

test("a download is one pull, in the artifact and in the audit log", async (context) => {
  const { push, get, api, world } = await open(context);
  await push("team/app");
  equal((await get("team/charts/app-1.0.0.tgz")).body.toString(), "team/app");
  equal((await get("team/charts/app-1.0.0.tgz.prov")).status, 404);
  await world.flushPulls();
  await drainOutbox(world);
  equal((await api("GET", "/projects/team/repositories/app")).pull_count, 1);
  match((await api("GET", "/projects/team/repositories/app/artifacts/1.0.0")).pull_time, /^2/);
  const [{ username, resource }, ...others] = await api("GET", "/audit-logs?q=operation=pull");
  deepEqual([username, resource, others], ["admin", "team/app:1.0.0", []]);
});

test("a caller gets only the charts that it can pull, also through a virtual project", async (context) => {
  const { push, get, api, index } = await open(context);
  const first = await push("team/app");
  await push("team/hidden");
  const second = await push("library/app", ["1.0.0", "2.0.0"]);
  await api("POST", "/projects", {
    project_name: "all",
    public: true,
    virtual_members: ["team", "library"],
  });
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access, repositories: ["app"] }];
  const { name, secret } = await api("POST", "/robots", {
    name: "ci",
    level: "project",
    permissions,
  });
  const robot = `Basic ${btoa(`${name}:${secret}`)}`;
  const digests = async (project: string, login: string | null) =>
    Object.values(await index(project, login))
      .flat()
      .map(({ digest }) => `sha256:${digest}`);
  deepEqual(await digests("team", robot), [first]);
  deepEqual(await digests("all", robot), [first, second]);
  deepEqual(await digests("all", null), [second, second]);
  equal((await get("all/charts/app-1.0.0.tgz", robot)).body.toString(), "team/app");
  equal((await get("all/charts/app-1.0.0.tgz", null)).body.toString(), "library/app");
  for (const chart of ["hidden", "absent"]) {
    equal((await get(`team/charts/${chart}-1.0.0.tgz`, robot)).status, 403);
    equal((await get(`all/charts/${chart}-1.0.0.tgz`, robot)).status, 404);
  }
});
