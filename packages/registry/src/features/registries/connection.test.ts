// Pooled connections, the type `harbor` against Sampan's own API, and endpoints in use.

import assert from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { adminPassword } from "../../auth/testing/auth-world.ts";
import { type Api, check } from "../../management/testing/api-world.ts";
import { pushContent } from "../../management/testing/content.ts";
import { repository, value } from "../../meta/testing/meta-world.ts";
import { createConnect } from "./connection.ts";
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
