// No matter who creates a project, or when, its names stay local and it hides nothing that clients pull.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { mirroredNames } from "../../base/settings/projects/names.store.ts";
import { initialise } from "../../index.ts";
import { doneMigrations } from "../../operation/migrations/migration.store.ts";
import { adminLogin } from "../proxy-cache/testing/proxy-world.ts";
import {
  inside,
  insideDigest,
  json,
  open,
  outside,
  outsideDigest,
} from "./testing/routing-world.ts";

type World = Awaited<ReturnType<typeof open>>;
/** Creates the project with the image `NAME/app:v1`. Returns the reason of a refusal, or null. */
type Create = (name: string) => Promise<string | null>;

const hub = { mirror_host: "docker.io" };

function direct({ send, push }: World, login: string, fields: object = {}): Create {
  return async (project_name) => {
    const headers = { authorization: login, "content-type": "application/json" };
    const body = JSON.stringify({ project_name, ...fields });
    const created = await send("POST", "/api/v2.0/projects", { headers, body });
    if (created.status !== 201) return String(created.body);
    await push(`${project_name}/app`, inside, "v1", { login });
    return null;
  };
}

async function replicated(context: TestContext, here: World, isPush: boolean): Promise<Create> {
  const there = await open(context, { runsJobs: isPush });
  await there.api(200, "PUT", "/projects/hub", { mirror: false });
  await there.api(200, "DELETE", "/reserved-names?name=docker.io");
  const createThere = direct(there, await there.addUser({}));
  const [{ api, env }, { origin: url }] = isPush ? [there, here] : [here, there];
  const [access_key, access_secret] = atob(adminLogin.slice("Basic ".length)).split(":");
  const credential = { type: "basic", access_key, access_secret };
  await api(201, "POST", "/registries", { name: "site", type: "harbor", url, credential });
  const post = async (path: string, body: object) =>
    Number((await api(201, "POST", path, body)).headers.location?.split("/").at(-1));
  let policies = 0;
  return async (name) => {
    await createThere(name);
    const policy_id = await post("/replication/policies", {
      name: `policy-${++policies}`,
      enabled: true,
      [isPush ? "dest_registry" : "src_registry"]: { id: 2 },
      filters: [{ type: "name", value: `${name}/app` }],
    });
    const path = `/replication/executions/${await post("/replication/executions", { policy_id })}`;
    const read = async (more = "") => json(await api(200, "GET", path + more));
    while ((await read()).status === "InProgress") await env.clock.sleep(20);
    if ((await read()).status === "Succeed") return null;
    const [task] = await read("/tasks");
    return String((await api(200, "GET", `${path}/tasks/${task.id}/log`)).body);
  };
}

const creators: Record<string, (world: World, context: TestContext) => Promise<Create>> = {
  "a user": async (world) => direct(world, await world.addUser({})),
  "an administrator": async (world) => direct(world, adminLogin),
  "an import": async (world) => direct(world, adminLogin, { shared_name: true }),
  "a second site that pushes": (world, context) => replicated(context, world, true),
  "a policy that pulls": (world, context) => replicated(context, world, false),
};

for (const [who, prepare] of Object.entries(creators)) {
  const start = async (context: TestContext) => {
    const world = await open(context, { runsJobs: who === "a policy that pulls" });
    return { ...world, create: await prepare(world, context) };
  };

  test(`a project of ${who} stays local, before or after the mirror is turned on`, async (context) => {
    const { api, create, upstream, publish, push, resolve } = await start(context);
    await api(200, "PUT", "/projects/hub", { mirror: false });
    await api(200, "DELETE", "/reserved-names?name=docker.io");
    equal(await create("early"), null);
    await api(200, "PUT", "/projects/hub", hub);
    equal(await create("late"), null);
    for (const project of ["early", "late"]) {
      await api(200, "PUT", `/projects/${project}`, { public: project === "late" });
      for (const name of ["app", "typo"]) publish(`${project}/${name}`, outside);
      await push(`${project}/next`, inside);
      equal(await resolve(`${project}/app`, "v1", adminLogin), insideDigest);
      equal(await resolve(`${project}/typo`, "v1", adminLogin), 404);
    }
    const asked = who === "an administrator" ? [] : ["late/app", "late/next"];
    deepEqual(
      upstream.requests,
      asked.map((name) => `GET ${name}/tags/list`),
    );

    // A pull that names Docker Hub gets its image, and changes nothing for the project.
    for (const name of ["app", "typo"])
      equal(await resolve(`late/${name}`, "v1?ns=docker.io"), outsideDigest);
    equal(await resolve("late/app"), insideDigest);
    equal(await resolve("late/typo"), 404);
    for (const name of ["app", "next"])
      await api(200, "DELETE", `/projects/early/repositories/${name}`);
    await api(200, "DELETE", "/projects/early");
    equal(await resolve("early/typo", "v1", adminLogin), 404);
    await api(200, "DELETE", "/reserved-names?name=early");
    equal(await resolve("early/typo"), outsideDigest);
  });

  test(`${who} cannot take a namespace that the mirror has served`, async (context) => {
    const { api, create, publish, resolve, stored } = await start(context);
    publish("team/app", outside);
    equal(await resolve("team/app"), outsideDigest);
    await stored("v1");
    await api(200, "DELETE", "/projects/hub/repositories/team%252Fapp");
    match((await create("team")) ?? "", /hide the images of docker.io\/team.* override add team/);
    equal(await resolve("team/app"), outsideDigest);

    await api(200, "PUT", "/overrides?name=team");
    if (who === "a user") return match((await create("team")) ?? "", /only administrators/);
    equal(await create("team"), null);
    equal(await resolve("team/app", "v1", adminLogin), insideDigest);
  });

  if (who === "an administrator") continue;
  test(`${who} cannot take a popular namespace before its first pull`, async (context) => {
    const { api, create, upstream } = await start(context);
    match((await create("bitnami")) ?? "", /override add bitnami/);
    await api(200, "PUT", "/projects/hub", { mirror: false });
    await api(200, "DELETE", "/reserved-names?name=docker.io");
    equal(await create("bitnami"), null);
    match(String((await api(409, "PUT", "/projects/hub", hub)).body), /namespaces: bitnami;/);
    await api(200, "PUT", "/overrides?name=bitnami");
    await api(200, "PUT", "/projects/hub", hub);
    deepEqual(upstream.requests, []);
  });
}

test("a miss claims no namespace, and an administrator may choose a popular one", async (context) => {
  const { addUser, create, createAs, push, resolve } = await open(context);
  equal(await resolve("mine/app"), 404);
  await createAs(await addUser({}), "mine");
  await create("grafana");
  await push("grafana/own", inside);
});

test("a user cannot push a name that clients have since pulled from Docker Hub", async (context) => {
  const { api, addUser, createAs, publish, push, resolve } = await open(context);
  const login = await addUser({});
  await createAs(login, "vendor");
  publish("vendor/db", outside);
  equal(await resolve("vendor/db", "v1?ns=docker.io"), outsideDigest);
  match(await push("vendor/db", inside, "v1", { login, status: 403 }), /override add vendor.db/);
  await push("vendor/own", inside, "v1", { login });
  await api(409, "POST", "/projects/vendor/repositories/db/artifacts?from=vendor/own:v1");
});

test("a released project is not restored over a namespace that is now in use", async (context) => {
  const { api, create, publish, resolve } = await open(context);
  await create("vendor", { metadata: { trash_retention: "7d" } });
  const { project_id: id } = json(await api(200, "GET", "/projects/vendor"));
  await api(200, "DELETE", "/projects/vendor");
  await api(200, "DELETE", "/reserved-names?name=vendor");
  publish("vendor/db", outside);
  equal(await resolve("vendor/db"), outsideDigest);
  await api(409, "POST", `/trash/projects/${id}/restore`, {});
  await api(200, "POST", `/trash/projects/${id}/restore`, { name: "ours" });
});

test("after an upgrade, the mirror answers under a project only for what it had cached", async (context) => {
  const { env, store, api, create, publish, push, resolve, stored } = await open(context);
  await create("team", { shared_name: true });
  for (const name of ["app", "typo"]) publish(`team/${name}`, outside);
  await resolve("hub/team/app");
  await stored("v1");
  await store.transact(async (transaction) => {
    equal(await mirroredNames.get(transaction, "team/app"), null);
    doneMigrations.delete(transaction, "mirrored-names");
  });
  const restart = async () => ok((await initialise(env, store, { adminPassword: null })).ok);
  await restart();
  await api(200, "DELETE", "/projects/hub/repositories/team%252Fapp");
  await push("team/app", inside, "v1", { status: 403 });
  equal(await resolve("team/app"), outsideDigest);

  equal(await resolve("team/typo", "v1?ns=docker.io"), outsideDigest);
  await restart();
  equal(await resolve("team/typo"), 404);
  await api(200, "PUT", "/overrides?name=team");
  equal(await resolve("team/app"), 404);
});
