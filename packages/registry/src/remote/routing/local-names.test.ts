import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { adminLogin } from "../proxy-cache/testing/proxy-world.ts";
import {
  inside,
  insideDigest,
  json,
  open,
  outside,
  outsideDigest,
} from "./testing/routing-world.ts";

const hub = { mirror_host: "docker.io" };

test("an administrator's project never involves Docker Hub, even with a later mirror", async (context) => {
  const { api, create, upstream, publish, push, resolve } = await open(context);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  await create("early", { public: false });
  await push("early/first", inside);
  await api(200, "PUT", "/projects/hub", hub);
  for (const project of ["early", "corp"]) {
    for (const method of ["PUT", "DELETE"]) await api(200, method, `/overrides?name=${project}`);
    publish(`${project}/typo`, outside);
    await push(`${project}/app`, inside);
    await api(201, "POST", `/projects/${project}/repositories/copy/artifacts?from=early/first:v1`);
    equal(await resolve(`${project}/typo`, "v1", adminLogin), 404);
  }
  deepEqual(upstream.requests, []);
  equal(await resolve("corp/typo", "v1?ns=docker.io"), outsideDigest);
});

test("a private library needs an override", async (context) => {
  const { api, upstream, push } = await open(context);
  await api(200, "PUT", "/projects/library", { public: false });
  match(await push("library/app", inside, "v1", { status: 403 }), /override add/);
  await api(200, "PUT", "/overrides?name=library");
  await push("library/app", inside);
  const refused = await api(409, "DELETE", "/overrides?name=library");
  match(String(refused.body), /library\/app.* release /);
  deepEqual(upstream.requests, []);
});

test("no project answers for a mirror that was turned off, moved or deleted", async (context) => {
  const { api, create, addUser, createAs, push, resolve } = await open(context);
  await push("corp/app", inside);
  await create("cache", { registry_id: 1, mirror_host: "quay.io" });
  await api(200, "PUT", "/projects/cache", { mirror_host: "r.example:8443" });
  await api(200, "DELETE", "/projects/cache");
  await api(404, "DELETE", "/reserved-names?name=docker.io");
  await api(200, "PUT", "/projects/hub", { mirror: false });
  const login = await addUser({});
  match(await push("library/db", inside, "v1", { status: 403 }), /release docker.io/);
  const hosts = ["docker.io", "quay.io", "r.example:8443"];
  await api(200, "PUT", "/configurations", { host_aliases: hosts.join() });
  for (const host of hosts) {
    equal(await resolve("corp/app", `v1?ns=${host}`, adminLogin), 404);
    await api(200, "DELETE", `/reserved-names?name=${host}`);
    equal(await resolve("corp/app", `v1?ns=${host}`, adminLogin), insideDigest);
  }
  await push("library/db", inside);
  await createAs(login, "cache", 403);
  await api(200, "DELETE", "/reserved-names?name=cache");
  await createAs(login, "cache");
});

test("a user's project answers only for declared hosts", async (context) => {
  const { api, origin, addUser, createAs, push, resolve } = await open(context);
  const login = await addUser({});
  await createAs(login, "vendor");
  await push("vendor/db", inside, "v1", { login });
  const from = (host: string) => resolve("vendor/db", `v1?ns=${host}`);
  deepEqual([await from(new URL(origin).host), await from("ghcr.io")], [insideDigest, 404]);
  deepEqual([await from("own.example"), await from("own.example:8443")], [insideDigest, 404]);
  await api(400, "PUT", "/configurations", { host_aliases: "a.example/path" });
  await api(200, "PUT", "/configurations", { host_aliases: "a.example, B.example:443" });
  deepEqual([await from("b.example"), await from("ghcr.io")], [insideDigest, 404]);
  await api(200, "PUT", "/configurations", { host_aliases: "" });
  equal(await from("b.example"), 404);
});

test("a user inherits no mirrored name from a deleted project", async (context) => {
  const { api, addUser, createAs, publish, push, resolve } = await open(context);
  for (const name of ["corp/db", "corp/typo"]) publish(name, outside);
  await push("corp/db", inside);
  match(String((await api(404, "DELETE", "/reserved-names?name=corp")).body), /must be empty/);
  await api(200, "DELETE", "/projects/corp/repositories/db");
  await api(200, "DELETE", "/projects/corp");
  equal(await resolve("corp/typo", "v1", adminLogin), 404);
  const login = await addUser({});
  await createAs(login, "corp", 403);
  await api(200, "DELETE", "/reserved-names?name=corp");
  equal(await resolve("corp/typo"), outsideDigest);
  await createAs(login, "corp", 403);
});

test("a mirror's filter stays while a local repository has a name that it excludes", async (context) => {
  const { api, publish, push } = await open(context);
  const key = "proxy_cache_filter_pattern";
  const filter = (status: number, text: string) =>
    api(status, "PUT", "/projects/hub", { metadata: { [key]: text } });
  await filter(200, "team/**");
  publish("library/db", outside);
  await push("library/db", inside);
  await filter(200, "{team,vendor}/**");
  for (const text of ["", "library/**"]) await filter(409, text);
  await api(409, "DELETE", `/projects/hub/metadatas/${key}`);
  await api(200, "PUT", "/overrides?name=library/db");
  await filter(200, "");
});

test("the names of a removed member go to no upstream until they are released", async (context) => {
  const { api, create, upstream, publish, push, resolve } = await open(context);
  await create("gone");
  await create("all", { virtual_members: ["corp", "gone", "hub"] });
  for (const name of ["corp/app", "gone/tool"]) await push(name, inside);
  await api(200, "DELETE", "/projects/gone/repositories/tool");
  await api(200, "DELETE", "/projects/gone");
  const list = (...virtual_members: string[]) =>
    api(200, "PUT", "/projects/all", { virtual_members });
  await list("hub");
  for (const name of ["app", "corp/new", "tool"]) {
    publish(name, outside);
    equal(await resolve(`all/${name}`, "v1", adminLogin), 404);
  }
  deepEqual(upstream.requests, []);
  await list("hub", "corp");
  equal(await resolve("all/app", "v1", adminLogin), insideDigest);
  await api(200, "DELETE", "/reserved-names?name=all/gone");
  equal(await resolve("all/tool"), outsideDigest);
});

test("a repository of an earlier project is no former member of a virtual one", async (context) => {
  const { api, create, publish, push, resolve } = await open(context);
  await push("corp/team", inside);
  await api(200, "DELETE", "/projects/corp/repositories/team");
  await api(200, "DELETE", "/projects/corp");
  await create("corp", { virtual_members: ["hub"] });
  publish("team/app", outside);
  equal(await resolve("corp/team/app"), outsideDigest);
});

test("a later upstream does not take the place of a deleted cache", async (context) => {
  const { api, create, publish, resolve } = await open(context);
  await create("internal", { registry_id: 1 });
  await create("all", { virtual_members: ["internal", "hub"] });
  publish("team/app", outside);
  await api(200, "DELETE", "/projects/internal");
  equal(await resolve("all/team/app"), 404);
  await api(200, "DELETE", "/reserved-names?name=internal");
  equal(await resolve("all/team/app"), outsideDigest);
});

test("an alias does not release the host of a former mirror", async (context) => {
  const { api, create, get, push, resolve } = await open(context);
  await create("vendor", { shared_name: true });
  await push("vendor/db", inside);
  await create("quay", { registry_id: 1, mirror_host: "quay.io" });
  await api(200, "PUT", "/projects/quay", { mirror: false });
  await api(200, "PUT", "/configurations", { host_aliases: "quay.io" });
  match(
    String((await get("vendor/db", "manifests/v1?ns=quay.io")).body),
    /project release quay.io/,
  );
  await api(200, "DELETE", "/reserved-names?name=quay.io");
  equal(await resolve("vendor/db", "v1?ns=quay.io"), insideDigest);
});

test("a miss under a local name tells those who may pull how to reach Docker Hub", async (context) => {
  const { api, create, get, push } = await open(context);
  const miss = async (name: string, login?: string) =>
    String((await get(name, "manifests/v2", login)).body);
  await push("corp/app", inside);
  await create("gone");
  await api(200, "DELETE", "/projects/gone");
  for (const name of ["corp", "gone"]) {
    match(await miss(`${name}/db`, adminLogin), new RegExp(`project release ${name}`));
    doesNotMatch(await miss(`${name}/db`), /release/);
  }
  doesNotMatch(await miss("corp/app", adminLogin), /release/);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  doesNotMatch(await miss("corp/db", adminLogin), /release/);
});

test("a project that Harbor's replication creates has a shared name", async (context) => {
  const { api, send } = await open(context);
  const cases = [
    ["replica", "Go-http-client/1.1", {}, true],
    ["terraform", "Go-http-client/1.1", { storage_limit: -1 }, undefined],
    ["script", "curl/8.5.0", {}, undefined],
  ] as const;
  for (const [project_name, agent, fields, isShared] of cases) {
    const headers = {
      authorization: adminLogin,
      "content-type": "application/json",
      "user-agent": agent,
    };
    const body = JSON.stringify({ project_name, metadata: { public: "true" }, ...fields });
    await send("POST", "/api/v2.0/projects", { headers, body });
    equal(json(await api(200, "GET", `/projects/${project_name}`)).shared_name, isShared);
  }
});

test("beside a mirror, an undeclared host gets 404", async (context) => {
  const { api, create, publish, push, resolve } = await open(context);
  await create("all", { virtual_members: ["corp"] });
  for (const name of ["corp/app", "library/app"]) await push(name, inside);
  publish("team/app", inside);
  async function expectFor(host: string, expected: unknown) {
    for (const name of ["corp/app", "library/app", "all/app", "hub/team/app"])
      equal(await resolve(name, `v1?ns=${host}`, adminLogin), expected, `${host}/${name}`);
  }
  await expectFor("other.example", 404);
  await expectFor("own.example", insideDigest);
  await create("cache", { registry_id: 1 });
  const { host } = new URL(json(await api(200, "GET", "/registries/1")).url);
  equal(await resolve("cache/team/app", `v1?ns=${host}`), insideDigest);

  await api(200, "PUT", "/configurations", { host_aliases: "alias.example" });
  await expectFor("other.example", 404);
  await expectFor("alias.example", insideDigest);

  await api(200, "PUT", "/projects/hub", { mirror: false });
  await expectFor("other.example", 404);
  await api(200, "DELETE", "/reserved-names?name=docker.io");
  await expectFor("other.example", insideDigest);
});
