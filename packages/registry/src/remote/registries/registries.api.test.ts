// Remote registries over HTTP: the requests of Harbor's clients, and the protection of passwords.

import assert from "node:assert/strict";
import { check, codeOf } from "../../access/api/testing/api-world.ts";
import { login, withOther } from "./testing/other-registry.ts";

const registries = "/api/v2.0/registries";
const credential = { type: "basic", access_key: login.user, access_secret: login.secret };

check("a registry is made, listed, changed and deleted, its secret masked", ({ call, store }) =>
  withOther(async ({ url }) => {
    const body = { name: "other", description: "far", type: "harbor", url: `${url}/`, credential };
    const made = await call(`POST ${registries}`, { body });
    assert.deepEqual([made.status, made.headers.get("location")], [201, `${registries}/1`]);
    assert.equal(codeOf(await call(`POST ${registries}`, { body })), "409 CONFLICT");
    const {
      creation_time: _,
      update_time: __,
      ...shown
    } = (await call(`GET ${registries}/1`)).json;
    const masked = { ...credential, access_secret: "*****" };
    const expected = { ...body, url, id: 1, insecure: false, status: "healthy" };
    assert.deepEqual(shown, { ...expected, credential: masked });

    // harbor-cli sends back everything that it has read, including the mask.
    const change = { name: "another", description: "", url, access_secret: "*****" };
    assert.equal((await call(`PUT ${registries}/1`, { body: change })).status, 200);
    const listed = await call(`GET ${registries}?name=ano&q=type%3Dharbor&sort=-name`);
    assert.equal(listed.headers.get("x-total-count"), "1");
    assert.deepEqual([listed.json[0].name, listed.json[0].credential], ["another", masked]);
    assert.deepEqual((await call(`GET ${registries}?q=name%3Dother`)).json, []);
    assert.equal((await call(`POST ${registries}/ping`, { body: { id: 1 } })).status, 200);

    const snapshot = await store.snapshot();
    const everything = { start: Buffer.from("S"), end: Buffer.from("T") };
    for (const { value } of await snapshot.scan(everything, { limit: 10_000 })) {
      assert.equal(Buffer.from(value).includes(login.secret), false, "a record has the secret");
    }
    snapshot.release();

    const { json } = await call(`GET ${registries}/1/info`);
    assert.deepEqual([json.type, json.supported_triggers], ["harbor", ["manual", "scheduled"]]);
    assert.equal((await call(`DELETE ${registries}/1`)).status, 200);
    for (const what of ["DELETE", "GET", "PUT"]) {
      const options = what === "PUT" ? { body: {} } : {};
      assert.equal(codeOf(await call(`${what} ${registries}/1`, options)), "404 NOT_FOUND");
    }
    assert.equal(codeOf(await call(`GET ${registries}/1/info`)), "404 NOT_FOUND");
    assert.equal((await call(`POST ${registries}`, { body })).status, 201, "the name is free");
  }),
);

check("what cannot be a registry is refused with the reason", ({ call }) =>
  withOther(async ({ url }) => {
    const right = { name: "x", type: "docker-registry", url, credential };
    const wrong: readonly (readonly [object, RegExp])[] = [
      [{ name: "" }, /name cannot be empty/],
      [{ name: "é".repeat(33) }, /max length of name is 64/],
      [{ name: "a\0b" }, /control characters/],
      [{ url: "" }, /type or url cannot be empty/],
      [{ url: "ftp://x" }, /must have the form http/],
      [{ url: `${url}/path`, type: "quay" }, /must not have a path for type quay/],
      [{ url: `${url}/v2/` }, /must end before .v2/],
      [{ url: `${url}/a/../b` }, /must have the form http/],
      [{ url: `${url}/a?b` }, /must have the form http/],
      [{ url: url.replace("http:", "https:") }, /failed: the server does not use TLS; the force/],
      [{ url: "http://me:secret@127.0.0.1" }, /must have the form http/],
      [{ url: "http://127.0.0.1:99999" }, /must have the form http/],
      [{ type: "dtr" }, /dtr.* not supported, only aws-ecr, .*, harbor, jfrog-artifactory, quay/],
      [{ type: "aws-ecr" }, /must have the form https:..ACCOUNT/],
      [{ type: "docker-hub" }, /must be https:\/\/hub\.docker\.com for type docker-hub/],
      [{ ca_certificate: "x" }, /not a PEM certificate/],
      [{ credential: { ...credential, type: "oauth" } }, /only basic/],
      [{ credential: { access_key: "a" } }, /access_secret is required/],
      [{ credential: { ...credential, access_secret: "*****" } }, /access_secret is required/],
      [{ credential: { access_secret: "a" } }, /requires access_key/],
      [{ credential: { ...credential, access_secret: "b" } }, /unhealthy: it rejected the cred/],
      [{ url: "http://127.0.0.1:1" }, /unhealthy: .*ECONNREFUSED/],
    ];
    for (const [change, reason] of wrong) {
      const answer = await call(`POST ${registries}`, { body: { ...right, ...change } });
      assert.equal(codeOf(answer), "400 BAD_REQUEST", JSON.stringify(change));
      assert.match(answer.json.errors[0].message, reason);
    }
    assert.deepEqual((await call(`GET ${registries}`)).json, []);
    const withoutScheme = { ...right, url: url.replace("http://", "") };
    assert.equal((await call(`POST ${registries}`, { body: withoutScheme })).status, 201);
    assert.equal((await call(`GET ${registries}/1`)).json.url, url);
  }),
);

check("a kept secret goes to no other address than its own", ({ call }) =>
  withOther((other) =>
    withOther(async (thief) => {
      thief.state = "guarded";
      const body = { name: "other", type: "docker-registry", url: other.url, credential };
      await call(`POST ${registries}`, { body });
      const asked = other.logins.length;
      const ping = { id: 1, url: thief.url };
      assert.equal((await call(`POST ${registries}/ping`, { body: ping })).status, 200);
      assert.ok(other.logins.length > asked, "the kept address is asked");
      for (const access_secret of [undefined, "*****"]) {
        const change = { url: thief.url, access_secret };
        const answer = await call(`PUT ${registries}/1`, { body: change });
        assert.match(answer.json.errors[0].message, /sent again when url changes/);
      }
      assert.deepEqual(thief.logins, []);
      const change = { url: thief.url, access_secret: login.secret };
      assert.equal((await call(`PUT ${registries}/1`, { body: change })).status, 200);
      const open = { access_key: "", access_secret: "" };
      assert.equal((await call(`PUT ${registries}/1`, { body: open })).status, 200);
      assert.deepEqual((await call(`GET ${registries}/1`)).json.credential, {});
    }),
  ),
);

check("a ping with the stored login sets the registry's status", ({ call }) =>
  withOther(async (other) => {
    const body = { name: "other", type: "docker-registry", url: other.url, credential };
    await call(`POST ${registries}`, { body });
    const statusAfterPing = async (more: object = {}) => {
      await call(`POST ${registries}/ping`, { body: { id: 1, ...more } });
      return (await call(`GET ${registries}/1`)).json.status;
    };
    assert.equal(await statusAfterPing({ access_secret: "mistyped" }), "healthy");
    other.state = "broken";
    assert.equal(await statusAfterPing(), "unhealthy");
    other.state = "guarded";
    assert.equal(await statusAfterPing({ access_secret: "*****" }), "healthy");
  }),
);

check("a ping tells whether something answers, and nothing of what it says", ({ call }) =>
  withOther(async (other) => {
    const ping = async (more: object = {}) => {
      const body = { type: "docker-registry", url: other.url, ...more };
      const answer = await call(`POST ${registries}/ping`, { body });
      assert.doesNotMatch(answer.text, /inner network/);
      return answer.status === 200 ? "ok" : answer.json.errors[0].message;
    };
    const key = { access_key: login.user };
    assert.equal(await ping(), "ok", "to be asked for a login is an answer");
    assert.equal(await ping({ ...key, access_secret: login.secret }), "ok");
    assert.match(await ping({ ...key, access_secret: "x" }), /rejected the credentials \(401\)/);
    other.state = "elsewhere";
    assert.match(await ping(), /no registry found at .* \(404\)/);
    other.state = "broken";
    assert.match(await ping(), /it returned a server error/);
    assert.equal(
      codeOf(await call(`POST ${registries}/ping`, { body: { id: 9 } })),
      "404 NOT_FOUND",
    );
    assert.match(await ping({ type: "" }), /type or url cannot be empty/);
  }),
);

check("a change that came between two others is not lost", ({ call }) =>
  withOther(async (other) => {
    other.state = "open";
    const body = { name: "other", type: "docker-registry", url: other.url };
    await call(`POST ${registries}`, { body });
    const names = ["a", "b", "c"];
    const change = (name: string) => call(`PUT ${registries}/1`, { body: { name } });
    const answers = await Promise.all(names.map(change));
    const statuses = answers.map(({ status }) => status);
    assert.ok(statuses.includes(200) && statuses.every((one) => one === 200 || one === 409));
    const { json } = await call(`GET ${registries}`);
    assert.equal(json.length, 1);
    assert.ok(names.includes(json[0].name));
  }),
);

check("what kinds of registries there can be is told in Harbor's form", async ({ call }) => {
  const types = await call("GET /api/v2.0/replication/adapters");
  assert.deepEqual(types.json, [
    "aws-ecr",
    "azure-acr",
    "docker-hub",
    "docker-registry",
    "github-ghcr",
    "gitlab",
    "google-gcr",
    "harbor",
    "jfrog-artifactory",
    "quay",
  ]);
  const { json } = await call("GET /api/v2.0/replication/adapterinfos");
  const [endpoint] = json["docker-hub"].endpoint_pattern.endpoints;
  assert.deepEqual(endpoint, { key: "hub.docker.com", value: "https://hub.docker.com" });
});
