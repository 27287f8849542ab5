// Roles determine a member's permissions in both the management API and /v2/.

import assert from "node:assert/strict";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";
import { check, codeOf } from "./testing/api-world.ts";

const artifacts = "/api/v2.0/projects/team/repositories/app/artifacts";

check("a member may what the role allows", async ({ call, store, addUser }) => {
  await pushImage(store, repository("team/app"), testImage("one"), ["v1"]);
  const guest = await addUser("guest", "guest");
  const maintainer = await addUser("maintainer", "maintainer");
  const nonMember = await addUser("outsider");
  assert.equal((await call(`GET ${artifacts}`, guest)).status, 200);
  assert.equal(codeOf(await call(`GET ${artifacts}`, nonMember)), "403 FORBIDDEN");
  assert.equal(codeOf(await call(`DELETE ${artifacts}/v1`, guest)), "403 FORBIDDEN");
  assert.equal((await call(`DELETE ${artifacts}/v1`, maintainer)).status, 200);
});

check("who may not see a project does not learn whether it is there", async (api) => {
  const nonMember = await api.addUser("outsider");
  const answers = ["team", "2", "none", "99"].map(async (name) => {
    const { status, text } = await api.call(`GET /api/v2.0/projects/${name}`, nonMember);
    return `${status} ${text.replaceAll(name, "NAME")}`;
  });
  assert.equal(new Set(await Promise.all(answers)).size, 1);
  assert.equal((await api.call("GET /api/v2.0/projects/none")).status, 404);
});

check("the list of projects goes by what is public now", async ({ call, addUser }) => {
  const names = async (given: { readonly authorization: string | null }) =>
    (await call("GET /api/v2.0/projects", given)).json.map(({ name }: { name: string }) => name);
  const nonMember = await addUser("outsider");
  const set = (name: string, isPublic: string) =>
    call(`PUT /api/v2.0/projects/${name}`, { body: { metadata: { public: isPublic } } });
  await set("team", "true");
  await set("library", "false");
  assert.deepEqual(await names({ authorization: null }), ["team"]);
  assert.deepEqual(await names(nonMember), ["team"]);
  await call("DELETE /api/v2.0/projects/team");
  assert.deepEqual(await names(nonMember), []);
});

check("the list of projects shows a member's and the public ones", async ({ call, addUser }) => {
  const names = async (given: { readonly authorization: string | null }) =>
    (await call("GET /api/v2.0/projects", given)).json.map(({ name }: { name: string }) => name);
  assert.deepEqual(await names({ authorization: null }), ["library"]);
  assert.deepEqual(await names(await addUser("outsider")), ["library"]);
  assert.deepEqual(await names(await addUser("member", "limitedGuest")), ["library", "team"]);
});

check("a token carries what the role allows", async ({ call, addUser }) => {
  const scope = "scope=repository:team/app:pull,push,delete";
  const access = async (given: { readonly authorization: string }) => {
    const { json } = await call(`GET /service/token?service=harbor-registry&${scope}`, given);
    const [, claims = ""] = String(json.token).split(".");
    return JSON.parse(Buffer.from(claims, "base64url").toString()).access[0].actions;
  };
  assert.deepEqual(await access(await addUser("outsider")), []);
  assert.deepEqual(await access(await addUser("guest", "guest")), ["pull"]);
  assert.deepEqual(await access(await addUser("developer", "developer")), ["pull", "push"]);
  const all = ["pull", "push", "delete"];
  assert.deepEqual(await access(await addUser("maintainer", "maintainer")), all);
});
