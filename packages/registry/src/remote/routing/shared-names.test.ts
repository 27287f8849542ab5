// In whichever order a user's repository, its visibility and the mirror come about, an anonymous client
// of the mirror does not get it in place of Docker Hub's.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { hubAnswers } from "../../base/settings/projects/names.store.ts";
import { initialise } from "../../index.ts";
import { doneMigrations } from "../../operation/migrations/migration.store.ts";
import { adminLogin } from "../proxy-cache/testing/proxy-world.ts";
import { compareNames } from "./shared-names.ts";
import {
  inside,
  insideDigest,
  json,
  open,
  outside,
  outsideDigest,
} from "./testing/routing-world.ts";

const hub = { mirror_host: "docker.io" };

/** Docker Hub has `vendor/app`, and `vendor` is a public project that no administrator named. */
async function start(context: TestContext) {
  const world = await open(context);
  const { api, create, publish } = world;
  await create("vendor", { shared_name: true, metadata: { trash_retention: "7d" } });
  publish("vendor/app", outside);
  return {
    ...world,
    runLoop: () => compareNames(world, null, new AbortController().signal),
    setPublic: (isPublic: boolean) => api(200, "PUT", "/projects/vendor", { public: isPublic }),
  };
}

test("a public project gets no name that Docker Hub has, without an override", async (context) => {
  const { api, push, resolve } = await start(context);
  match(await push("vendor/app", inside, "v1", { status: 403 }), /override add vendor.app/);
  await push("vendor/own", inside);
  await api(409, "POST", "/projects/vendor/repositories/app/artifacts?from=vendor/own:v1");
  equal(await resolve("vendor/app"), 404);
  await api(200, "PUT", "/overrides?name=vendor/app");
  await push("vendor/app", inside);
  equal(await resolve("vendor/app"), insideDigest);
});

test("a name is looked up once, so publishing it later blocks nothing", async (context) => {
  const { upstream, publish, push, resolve, runLoop, setPublic } = await start(context);
  await push("vendor/own", inside);
  publish("vendor/own", outside);
  await push("vendor/own", inside, "v2");
  for (const isPublic of [false, true]) await setPublic(isPublic);
  await runLoop();
  equal(await resolve("vendor/own"), insideDigest);
  deepEqual(upstream.requests, ["GET vendor/own/tags/list"]);
});

for (const [path, body] of [
  ["/projects/vendor", { public: true }],
  ["/projects/vendor/metadatas/public", { public: "true" }],
] as const) {
  test(`a name stays secret until ${path} makes it public, and then needs a login`, async (context) => {
    const { api, get, upstream, push, resolve, runLoop, setPublic } = await start(context);
    await setPublic(false);
    for (const name of ["app", "own"]) await push(`vendor/${name}`, inside);
    await api(200, "PUT", "/projects/vendor", { metadata: { internal: "true" } });
    await push("vendor/next", inside);
    await runLoop();
    deepEqual(upstream.requests, []);
    await setPublic(false);

    await api(200, "PUT", path, body);
    const refused = await get("vendor/app", "manifests/v1");
    equal(refused.status, 401);
    match(String(refused.body), /Docker Hub has the same name.* override add vendor.app/);
    equal(await resolve("vendor/own"), insideDigest);
    equal(await resolve("vendor/app", "v1", adminLogin), insideDigest);
    equal(await resolve("vendor/app", "v1?ns=own.example"), insideDigest);
    equal(await resolve("vendor/app", "v1?ns=docker.io"), outsideDigest);
    await api(200, "PUT", "/overrides?name=vendor/app");
    equal(await resolve("vendor/app"), insideDigest);
  });
}

test("the mirror is not turned on over a public repository that it has too", async (context) => {
  const { api, push } = await start(context);
  await api(200, "PUT", "/projects/hub", { mirror: false });
  await push("vendor/app", inside);
  match(String((await api(409, "PUT", "/projects/hub", hub)).body), /images: vendor.app;/);
  await api(200, "PUT", "/overrides?name=vendor/app");
  await api(200, "PUT", "/projects/hub", hub);
});

for (const status of [429, 503, null]) {
  test(`a push is checked later if Docker Hub answers ${status ?? "nothing"}`, async (context) => {
    const { api, upstream, push, resolve, runLoop, skip } = await start(context);
    upstream.intercept = (_, response) =>
      status === null || Boolean(response.writeHead(status).end());
    await push("vendor/app", inside);
    equal(await resolve("vendor/app"), insideDigest);
    upstream.intercept = () => false;
    await runLoop();
    skip(60_000);
    equal(await resolve("vendor/app"), 401);
    await api(200, "PUT", "/projects/hub", { mirror: false });
    equal(await resolve("vendor/app"), 401);
  });
}

test("a repository that was deleted while private is looked up when it is restored", async (context) => {
  const { api, upstream, push, resolve, setPublic } = await start(context);
  await setPublic(false);
  await push("vendor/app", inside);
  await api(200, "DELETE", "/projects/vendor/repositories/app");
  await setPublic(true);
  deepEqual(upstream.requests, []);
  const entry = { repository: "vendor/app", reference: "v1" };
  deepEqual(json(await api(200, "POST", "/projects/vendor/trash/restore", entry)).tags, ["v1"]);
  equal(await resolve("vendor/app"), 401);
});

test("a new repository does not inherit the answer about a deleted one", async (context) => {
  const { api, publish, push, resolve, setPublic } = await start(context);
  await push("vendor/own", inside);
  await api(200, "DELETE", "/projects/vendor/repositories/own");
  publish("vendor/own", outside);
  await setPublic(false);
  await push("vendor/own", inside);
  await setPublic(true);
  equal(await resolve("vendor/own"), 401);
});

test("an upgrade keeps serving the repositories that exist", async (context) => {
  const { env, store, publish, push, resolve, runLoop } = await start(context);
  await push("vendor/own", inside);
  publish("vendor/own", outside);
  await store.transact(async (transaction) => {
    hubAnswers.delete(transaction, "vendor/own");
    doneMigrations.delete(transaction, "mirrored-names");
  });
  ok((await initialise(env, store, { adminPassword: null })).ok);
  await runLoop();
  equal(await resolve("vendor/own"), insideDigest);
});
