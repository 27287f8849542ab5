// Lists across projects and repositories: what each caller sees, in Harbor's format.

import assert from "node:assert/strict";
import type { Api } from "../../access/api/testing/api-world.ts";
import { check, codeOf } from "../../access/api/testing/api-world.ts";
import { digestOf, pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";

const api = "/api/v2.0";
const anonymous = { authorization: null };

/** One public repository with two artifacts, three private ones. */
async function fill({ store }: Api): Promise<void> {
  await pushImage(store, repository("library/app"), testImage("a"), ["1.0", "latest"]);
  await pushImage(store, repository("library/app"), testImage("b"));
  for (const name of ["app", "tool", "tool/extra"]) {
    await pushImage(store, repository(`team/${name}`), testImage(name), [`${name.length}.0`]);
  }
}

const namesIn = (list: readonly { name: string }[]) => list.map(({ name }) => name).join(" ");

check("repositories of all projects are those that the caller sees", async (world) => {
  await fill(world);
  const { call, addUser } = world;
  const list = async (query: string, given = {}) => {
    const answer = await call(`GET ${api}/repositories${query}`, given);
    return `${answer.headers.get("x-total-count")}: ${namesIn(answer.json)}`;
  };
  const all = "4: library/app team/app team/tool team/tool/extra";
  assert.equal(await list(""), all);
  assert.equal(await list("", anonymous), "1: library/app");
  assert.equal(await list("", await addUser("guest", "guest")), all);
  assert.equal(await list("", await addUser("other")), "1: library/app");
  assert.equal(await list("?page=2&page_size=3"), "4: team/tool/extra");
  assert.equal(await list("?q=name%3D~app"), "2: library/app team/app");
  assert.equal(await list("?sort=-name&page_size=2"), "4: team/tool/extra team/tool");
  const [first] = (await call(`GET ${api}/repositories`)).json;
  assert.deepEqual([first.project_id, first.artifact_count], [1, 2]);
});

check(
  "a search by blob finds the repositories that have it and that the caller sees",
  async (world) => {
    await fill(world);
    await pushImage(world.store, repository("team/copy"), testImage("a"));
    const holders = async (q: string, given = {}) =>
      namesIn((await world.call(`GET ${api}/repositories?q=blob_digest=${q}`, given)).json);
    const layer = digestOf("a layer");
    assert.equal(await holders(layer), "library/app team/copy");
    assert.equal(await holders(layer, anonymous), "library/app");
    assert.equal(await holders(`${layer},name=~copy`), "team/copy");
    for (const other of [digestOf("unknown"), "junk", "~sha256"])
      assert.equal(await holders(other), "");
    await world.call(`DELETE ${api}/projects/team/repositories/copy`);
    assert.equal(await holders(layer), "library/app");
  },
);

check("behind the last page there is nothing, however far", async (world) => {
  await fill(world);
  for (const path of ["projects", "repositories", "projects/team/artifacts", "auditlog-exts"]) {
    for (const page of ["5", "4294967297", "99999999999999999999"]) {
      const answer = await world.call(`GET ${api}/${path}?page=${page}&page_size=100`);
      assert.deepEqual([answer.status, answer.json], [200, []], `${path} ${page}`);
    }
  }
});

check("a repository is described, until it is deleted", async (world) => {
  await fill(world);
  const { call } = world;
  const app = `${api}/projects/team/repositories/app`;
  const body = { name: "team/app", description: "# The app" };
  assert.equal((await call(`PUT ${app}`, { body })).status, 200);
  assert.equal((await call(`GET ${app}`)).json.description, "# The app");
  await call(`DELETE ${app}`);
  assert.equal(codeOf(await call(`PUT ${app}`, { body })), "404 NOT_FOUND");
  await pushImage(world.store, repository("team/app"), testImage("new"));
  assert.equal((await call(`GET ${app}`)).json.description, undefined);
});

check("a repository that was deleted is in no list and no count", async (world) => {
  await fill(world);
  const { call } = world;
  assert.equal((await call(`DELETE ${api}/projects/team/repositories/tool`)).status, 200);
  const left = await call(`GET ${api}/projects/team/repositories`);
  assert.equal(namesIn(left.json), "team/app team/tool/extra");
  assert.equal((await call(`GET ${api}/projects/team`)).json.repo_count, 2);
  assert.equal((await call(`GET ${api}/statistics`)).json.total_repo_count, 3);
});

check("statistics count what the caller has, and all for administrators", async (world) => {
  await fill(world);
  const { call, addUser } = world;
  const counts = async (given = {}) =>
    Object.values((await call(`GET ${api}/statistics`, given)).json);
  const open = [1, 1];
  const closed = [1, 3];
  const blobs = 10 * 7;
  assert.deepEqual(await counts(), [...open, ...closed, 2, 4, blobs]);
  assert.deepEqual(await counts(await addUser("dev", "developer")), [...open, ...closed, 0, 0, 0]);
  assert.deepEqual(await counts(await addUser("other")), [...open, 0, 0, 0, 0, 0]);
  assert.equal(codeOf(await call(`GET ${api}/statistics`, anonymous)), "401 UNAUTHORIZED");
});

check("search finds projects and repositories by a part of their names", async (world) => {
  await fill(world);
  const { call } = world;
  const search = async (q: string, given = {}) => {
    const { project, repository: found } = (await call(`GET ${api}/search?q=${q}`, given)).json;
    const names = found.map((each: { repository_name: string }) => each.repository_name);
    return `${namesIn(project)}; ${names.join(" ")}`;
  };
  assert.equal(await search("app"), "; library/app team/app");
  assert.equal(await search("tea"), "team; team/app team/tool team/tool/extra");
  assert.equal(await search("a", anonymous), "library; library/app");
  assert.equal(await search("tool", anonymous), "; ");
  const {
    repository: [found],
  } = (await call(`GET ${api}/search?q=library/a`)).json;
  assert.deepEqual(found, {
    repository_name: "library/app",
    project_name: "library",
    project_id: 1,
    project_public: true,
    artifact_count: 2,
  });
  assert.equal((await call(`GET ${api}/search`)).status, 400);
});

check("artifacts are found by their tags, their labels and their kind", async (world) => {
  await fill(world);
  const { call } = world;
  const label = await call(`POST ${api}/labels`, { body: { name: "good", scope: "g" } });
  const id = Number(label.headers.get("location")?.split("/").at(-1));
  const artifacts = `${api}/projects/library/repositories/app/artifacts`;
  assert.equal((await call(`POST ${artifacts}/1.0/labels`, { body: { id } })).status, 200);
  const find = async (q: string) => {
    const { json } = await call(`GET ${artifacts}?q=${encodeURIComponent(q)}`);
    return json.map((each: { tags: { name: string }[] | null }) => each.tags?.[0]?.name ?? null);
  };
  assert.deepEqual(await find("tags=latest"), ["1.0"]);
  assert.deepEqual(await find("tags=~ate"), ["1.0"]);
  assert.deepEqual(await find("tags=~nil"), []);
  assert.deepEqual(await find("tags=nil"), [null]);
  assert.deepEqual(await find("tags=*"), ["1.0"]);
  assert.deepEqual(await find(`labels=(${id})`), ["1.0"]);
  assert.deepEqual(await find(`labels=(${id} 99)`), []);
  assert.equal((await find("type=IMAGE")).length, 2);
  assert.deepEqual(await find("type=CHART"), []);
});

check(
  "tags of an artifact are paged, and found by a part of their names",
  async ({ call, store }) => {
    const tags = Array.from({ length: 30 }, (_, index) => `v${100 + index}`);
    await pushImage(store, repository("library/app"), testImage("a"), tags);
    const list = async (query: string) => {
      const path = `${api}/projects/library/repositories/app/artifacts/v100/tags`;
      const { json, headers } = await call(`GET ${path}${query}`);
      return `${headers.get("x-total-count")}: ${namesIn(json)}`;
    };
    assert.equal(await list("?page=8&page_size=4"), "30: v128 v129");
    assert.equal(await list("?sort=-name&page_size=2"), "30: v129 v128");
    assert.equal(await list("?q=name%3D~7"), "3: v107 v117 v127");
    assert.equal(await list("?sort=-push_time,name&page_size=1"), "30: v100");
  },
);

check("a project's artifacts come from all of its repositories", async (world) => {
  await fill(world);
  const { call } = world;
  const artifacts = `${api}/projects/team/artifacts`;
  const list = async (query: string) => {
    const { json, headers } = await call(`GET ${artifacts}${query}`);
    const names = json.map((each: { repository_name: string }) => each.repository_name);
    return `${headers.get("x-total-count")}: ${names.sort().join(" ")}`;
  };
  assert.equal(await list(""), "3: team/app team/tool team/tool/extra");
  assert.equal(await list("?q=tags%3D~4."), "1: team/tool");
  const kind = encodeURIComponent("media_type=application/vnd.oci.image.config.v1+json");
  await pushImage(world.store, repository("team/app"), testImage("newer"));
  assert.equal(
    await list(`?latest_in_repository=true&q=${kind}`),
    "3: team/app team/tool team/tool/extra",
  );
  assert.match(await list(`?latest_in_repository=true&q=${kind}&page=2&page_size=2`), /^3: \S+$/);
  assert.equal((await call(`GET ${artifacts}?latest_in_repository=true`)).status, 400);
  const open = `GET ${api}/projects/library/artifacts`;
  assert.equal(codeOf(await call(open, anonymous)), "401 UNAUTHORIZED");
});
