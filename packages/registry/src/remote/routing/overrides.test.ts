import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { initialise } from "../../index.ts";
import { doneMigrations } from "../../operation/migrations/migration.store.ts";
import { adminLogin, openProxyWorld } from "../proxy-cache/testing/proxy-world.ts";
import {
  inside,
  insideDigest,
  json,
  open,
  other,
  otherDigest,
  outside,
  outsideDigest,
} from "./testing/routing-world.ts";

const withBin = { metadata: { trash_retention: "7d" } };
const quay = { registry_id: 1, mirror_host: "quay.io" };

test("a user's project changes nothing that is pulled under a host's name", async (context) => {
  const { api, create, createAs, addUser, publish, push, resolve, get } = await open(context);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  await api(200, "DELETE", "/reserved-names?name=docker.io");
  await api(200, "PUT", "/configurations", { host_aliases: "this.registry" });
  const login = await addUser({});
  for (const name of ["early/db", "late/db", "late/tool"]) publish(name, outside);
  await createAs(login, "early");
  await push("early/db", inside, "mine", { login });
  await create("quay", quay);
  await create("all", { virtual_members: ["corp", "quay"] });
  await createAs(login, "late");
  for (const name of ["early/db", "late/db"]) {
    await push(name, inside, "v1", { login });
    equal(await resolve(name), insideDigest);
    equal(await resolve(name, "v1?ns=this.registry"), insideDigest);
    equal(await resolve(name, "v1?ns=quay.io"), outsideDigest);
    equal(await resolve(`all/${name}`), outsideDigest);
    deepEqual(json(await get(name, "tags/list?ns=quay.io")).tags, ["v1"]);
    equal((await get(name, `blobs/${outside.config.digest}?ns=quay.io`)).status, 200);
    equal((await get(name, `blobs/${inside.config.digest}?ns=quay.io`)).status, 404);
  }
  await api(200, "DELETE", "/projects/early/repositories/db");
  await api(200, "DELETE", "/projects/early");
  equal(await resolve("early/db", "v1?ns=quay.io"), outsideDigest);
  equal(await resolve("all/early/db"), outsideDigest);

  await api(200, "PUT", "/overrides?name=late/db");
  equal(await resolve("late/db", "v1?ns=quay.io"), insideDigest);
  equal(await resolve("late/tool", "v1?ns=quay.io"), outsideDigest);
  await api(200, "PUT", "/overrides?name=late");
  equal(await resolve("late/tool", "v1?ns=quay.io"), 404);
  for (const name of ["late", "late/db"]) await api(200, "DELETE", `/overrides?name=${name}`);
  await api(404, "DELETE", "/overrides?name=late");
  equal(await resolve("late/db", "v1?ns=quay.io"), outsideDigest);
  await api(200, "PUT", "/overrides?name=early/db");
  await createAs(login, "early", 403);
});

test("a new repository of library cannot take a name that Docker Hub has", async (context) => {
  const { api, upstream, addUser, publish, push, resolve } = await open(context);
  const login = await addUser({ library: { role_id: 2 } });
  publish("library/db", outside);
  await api(200, "PUT", "/projects/library", withBin);
  match(await push("library/db", inside, "v1", { login, status: 403 }), /override add library.db/);
  await push("library/own", inside, "v1", { login });
  await api(409, "POST", "/projects/library/repositories/db/artifacts?from=library/own:v1");
  equal(await resolve("library/db"), outsideDigest);

  publish("library/own", other);
  equal(await resolve("library/own"), insideDigest);
  equal(await resolve("library/own", "v1?ns=docker.io"), otherDigest);

  upstream.intercept = (_, response) => Boolean(response.writeHead(500).end());
  await push("library/own", inside, "v2", { login });
  await push("library/new", inside, "v1", { login, status: 503 });
  upstream.intercept = () => false;

  await api(200, "PUT", "/overrides?name=library/db");
  await push("library/db", inside, "v1", { login });
  equal(await resolve("library/db"), insideDigest);
  await api(409, "DELETE", "/overrides?name=library/db");
  await api(200, "DELETE", "/projects/library/repositories/db");
  await api(200, "DELETE", "/reserved-names?name=library/db");
  equal(await resolve("library/db"), outsideDigest);
  deepEqual(json(await api(200, "GET", "/overrides")), []);
  const [entry] = json(await api(200, "GET", "/projects/library/trash"));
  const refused = await api(409, "POST", "/projects/library/trash/restore", { id: entry.id });
  match(String(refused.body), /override add/);
});

test("a mirror of Docker Hub is refused while local names would replace its images", async (context) => {
  const { api, create, publish, push, resolve } = await open(context);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  await api(200, "DELETE", "/reserved-names?name=docker.io");
  for (const name of ["library/db", "library/gone"]) publish(name, outside);
  for (const name of ["library/db", "library/gone", "library/own"]) await push(name, inside);
  await api(200, "DELETE", "/projects/library/repositories/gone");
  const mirror = { registry_id: 1, mirror_host: "docker.io" };
  await create("second", mirror, 409);
  match(
    String((await api(409, "PUT", "/projects/hub", mirror)).body),
    /: library.db, library.gone;/,
  );
  await api(200, "PUT", "/overrides?name=library/db");
  await api(200, "DELETE", "/reserved-names?name=library/gone");
  await api(200, "PUT", "/projects/hub", mirror);
  for (const name of ["library/db", "library/own"])
    equal(await resolve(name, "v1", adminLogin), insideDigest);
  equal(await resolve("library/gone"), outsideDigest);
});

test("a cache keeps only the requests for its own host, and hides no cached image", async (context) => {
  const { api, create, publish, resolve, stored } = await open(context);
  for (const name of ["team/app", "quay/app"]) publish(name, outside);
  await create("quay", quay);
  equal(await resolve("quay/app", "v1?ns=docker.io"), outsideDigest);
  equal(await resolve("quay/team/app", "v1?ns=quay.io"), outsideDigest);
  await resolve("team/app");
  await stored("v1");
  await create("team", { virtual_members: ["corp"] }, 409);
  const { project_id: id } = json(await api(200, "GET", "/projects/corp"));
  await api(200, "PUT", "/projects/corp", withBin);
  await api(200, "DELETE", "/projects/corp");
  await api(409, "POST", `/trash/projects/${id}/restore`, { name: "team" });
});

test("the upgrade turns the local names into overrides, once", async (context) => {
  const { env, store, api, create, publish, push, resolve } = await open(context);
  await create("gone");
  await api(200, "DELETE", "/projects/gone");
  for (const name of ["corp/app", "library/nginx", "library/old"]) await push(name, inside);
  await api(200, "DELETE", "/projects/library/repositories/old");
  await store.transact(async (transaction) => {
    doneMigrations.delete(transaction, "overrides");
  });
  const restart = async () => {
    ok((await initialise(env, store, { adminPassword: null })).ok);
    const overrides: { name: string; origin: string }[] = json(await api(200, "GET", "/overrides"));
    return overrides.map(({ name, origin }) => `${name} ${origin}`);
  };
  const names = ["corp", "gone", "library/nginx", "library/old"];
  deepEqual(
    await restart(),
    names.map((name) => `${name} upgrade`),
  );
  await api(200, "PUT", "/overrides?name=corp");
  for (const name of ["gone", "library/old"]) await api(200, "DELETE", `/overrides?name=${name}`);
  await create("new");
  deepEqual(await restart(), ["corp declared", "library/nginx upgrade"]);
  publish("library/nginx", outside);
  equal(await resolve("library/nginx", "v1?ns=docker.io"), insideDigest);
});

test("a mirror names its host to the mirror behind it", async (context) => {
  const central = await open(context);
  await central.create("quay", quay);
  await central.api(200, "PUT", "/projects/hub", { metadata: { proxy_cache_filter_pattern: "x" } });
  central.publish("team/app", outside);
  const edge = await openProxyWorld(context);
  await edge.api("POST", "/registries", { name: "central", type: "harbor", url: central.origin });
  await edge.api("POST", "/projects", { project_name: "quay", ...quay, registry_id: 2 });
  const { manifest, config } = outside;
  for (const [path, { bytes }] of [
    ["manifests/v1", manifest],
    [`blobs/${config.digest}`, config],
  ] as const) {
    deepEqual((await edge.send("GET", `/v2/team/app/${path}?ns=quay.io`)).body, Buffer.from(bytes));
  }
  deepEqual(json(await edge.send("GET", "/v2/quay/team/app/tags/list")).tags, ["v1"]);
  await edge.api("PUT", "/projects/quay", { mirror: false });
  central.publish("team/next", other);
  equal((await edge.send("GET", "/v2/quay/team/next/manifests/v1")).status, 200);
  central.upstream.intercept = (_, response) => Boolean(response.writeHead(500).end());
  equal((await edge.send("GET", "/v2/quay/team/other/tags/list")).status, 503);
});
