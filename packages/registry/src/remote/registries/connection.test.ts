// Pooled connections, the type `harbor` against Sampan's own API, and endpoints in use.

import assert from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { pushContent } from "../../access/api/testing/content.ts";
import { adminPassword } from "../../access/auth/testing/auth-world.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { createConnect } from "./connection.ts";
import { askAll } from "./health.job.ts";
import { createRemoteRegistry, deleteRemoteRegistry } from "./remote-registries.store.ts";
import { sealTarget } from "./target.ts";
import { login, withOther } from "./testing/other-registry.ts";

const by = { actor: "admin", nowMs: 0 };

/** Registers the test's own API as an endpoint. */
async function registerSelf({ env, store, server }: Api): Promise<number> {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = { username: "admin", password: adminPassword };
  const target = { type: "harbor", url, insecure: false, caCertificate: "", credentials } as const;
  const fields = { name: "self", description: "", ...value(await sealTarget(env, store, target)) };
  return value(await createRemoteRegistry(store, { fields, ...by })).id;
}

check(
  "another Sampan lists its repositories and labels, and gets a private project",
  async (api) => {
    const { env, store, call } = api;
    const id = await registerSelf(api);
    await pushContent(api, { config: { mediaType: "application/json", bytes: "{}" } }, ["v1"]);
    await call("POST /api/v2.0/labels", { body: { name: "stable", scope: "g" } });
    const connect = createConnect(env, { store });
    const connection = value(await connect(id));
    assert.deepEqual(value(await connection.listRepositories("")), ["library/app"]);
    assert.deepEqual(value(await connection.listRepositories("{library,none}/*")), ["library/app"]);
    value(await connection.prepareRepository(repository("library/app")));
    value(await connection.prepareRepository(repository("fresh/app")));
    assert.equal((await call("GET /api/v2.0/projects/fresh")).json.metadata.public, "false");
    connection.close();
    connect.close();

    for (const registry of [0, id]) {
      const { json } = await call(`GET /api/v2.0/registries/${registry}/info`);
      assert.deepEqual(json.supported_resource_filters[2], {
        type: "label",
        style: "list",
        values: ["stable"],
      });
      assert.equal(json.supported_triggers.includes("event_based"), registry === 0);
    }
  },
);

check("connections share a client until the endpoint changes", ({ env, store, call }) =>
  withOther(async (other) => {
    const credential = { access_key: login.user, access_secret: login.secret };
    const body = { name: "other", type: "docker-registry", url: other.url, credential };
    await call("POST /api/v2.0/registries", { body });
    const connect = createConnect(env, { store });
    const [first, second] = (await Promise.all([connect(1), connect(1)])).map(value);
    assert.ok(first !== undefined && second !== undefined);
    assert.equal(first.repository, second.repository);
    await call("PUT /api/v2.0/registries/1", { body: { name: "renamed" } });
    const third = value(await connect(1));
    assert.notEqual(third.repository, first.repository);
    assert.equal(third.registry.name, "renamed");
    for (const connection of [first, second, third]) connection.close();
    await call("DELETE /api/v2.0/registries/1");
    const error = { code: "registry-unknown", message: "registry 1 not found" };
    assert.deepEqual(await connect(1), { ok: false, error });
  }),
);

check("an endpoint in use is not deleted", async (api) => {
  const id = await registerSelf(api);
  const refused = await deleteRemoteRegistry(api.store, { id, ...by }, [
    async () => null,
    async () => "policy a",
  ]);
  assert.deepEqual(refused, { ok: false, error: { code: "registry-in-use", user: "policy a" } });
  assert.equal((await api.call(`GET /api/v2.0/registries/${id}`)).status, 200);
});

check("a forced save stores a refused password, and all its users then back off together", (api) =>
  withOther(async (other) => {
    const { store, call } = api;
    // The wait must not end during the test.
    const env = { ...api.env, clock: { ...api.env.clock, monotonic: () => 0 } };
    const path = "/api/v2.0/registries";
    const credential = { access_key: login.user, access_secret: login.secret };
    const body = { name: "other", type: "docker-registry", url: other.url, credential };
    await call(`POST ${path}`, { body });
    const change = { access_secret: "Not-valid-yet-1" };
    assert.equal((await call(`PUT ${path}/1`, { body: change })).status, 400);
    assert.equal((await call(`PUT ${path}/1`, { body: { url: "", force: true } })).status, 400);
    const forced = await call(`PUT ${path}/1`, { body: { ...change, force: true } });
    assert.match(forced.headers.get("warning") ?? "", /rejected the credentials/);
    assert.equal((await call(`GET ${path}/1`)).json.status, "unhealthy");

    const before = other.logins.length;
    const pingAll = () => askAll(env, store, new AbortController().signal);
    await pingAll();
    await pingAll();
    const connect = createConnect(env, { store });
    const connection = value(await connect(1));
    const tags = await connection.repository(repository("library/app")).listTags();
    assert.match(tags.ok ? "" : tags.error.message, /has refused the password/);
    connection.close();
    connect.close();
    assert.equal(other.logins.slice(before).filter(Boolean).length, 1);

    await call(`PUT ${path}/1`, { body: credential });
    await pingAll();
    assert.equal((await call(`GET ${path}/1`)).json.status, "healthy");
  }),
);
