// Labels and their permissions over HTTP.

import assert from "node:assert/strict";
import { check, codeOf } from "../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";

const labels = "/api/v2.0/labels";

check("a label is made, listed, changed and deleted", async ({ call }) => {
  const body = { name: "tested", color: "#0f0", scope: "g", project_id: 7 };
  const made = await call(`POST ${labels}`, { body });
  assert.deepEqual([made.status, made.headers.get("location")], [201, `${labels}/1`]);
  assert.equal(codeOf(await call(`POST ${labels}`, { body })), "409 CONFLICT");
  const { creation_time: _, update_time: __, ...label } = (await call(`GET ${labels}/1`)).json;
  assert.deepEqual(label, { ...body, id: 1, description: "", project_id: 0 });
  const change = { ...body, name: "approved" };
  assert.equal((await call(`PUT ${labels}/1`, { body: change })).status, 200);
  const listed = await call(`GET ${labels}?scope=g&name=appr`);
  assert.equal(listed.headers.get("x-total-count"), "1");
  assert.equal(listed.json[0].name, "approved");
  assert.equal((await call(`DELETE ${labels}/1`)).status, 200);
  assert.equal(codeOf(await call(`DELETE ${labels}/1`)), "404 NOT_FOUND");
  assert.deepEqual((await call(`GET ${labels}?scope=g`)).json, []);
});

check("a label without scope, name or project is refused", async ({ call }) => {
  const wrong = [
    { name: "x" },
    { name: "x", scope: "all" },
    { name: "x", scope: "p" },
    { scope: "g" },
    { name: "a\0b", scope: "g" },
    { name: "é".repeat(65), scope: "g" },
  ];
  for (const body of wrong) {
    const answer = await call(`POST ${labels}`, { body });
    assert.equal(codeOf(answer), "400 BAD_REQUEST", JSON.stringify(body));
  }
  assert.equal(codeOf(await call(`GET ${labels}`)), "400 BAD_REQUEST");
  assert.equal(codeOf(await call(`GET ${labels}?scope=p`)), "400 BAD_REQUEST");
});

check("a project's labels are asked for by its number, whatever others are called", async (api) => {
  const { call } = api;
  await call("POST /api/v2.0/projects", { body: { project_name: "77" } });
  await call(`POST ${labels}`, { body: { name: "mine", scope: "p", project_id: 3 } });
  assert.equal((await call(`GET ${labels}?scope=p&project_id=3`)).json.length, 1);
  assert.deepEqual((await call(`GET ${labels}?scope=p&project_id=77`)).json, []);
});

check(
  "the system's labels are made by administrators, a project's by its maintainers",
  async (api) => {
    const { call, addUser } = api;
    const { authorization: developer } = await addUser("dev", "developer");
    const { authorization: maintainer } = await addUser("main", "maintainer");
    const { authorization: nonMember } = await addUser("outsider");
    const mine = { name: "mine", scope: "p", project_id: 2 };
    const post = async (authorization: string | null, body: object) =>
      (await call(`POST ${labels}`, { body, authorization })).status;
    assert.equal(await post(maintainer, { name: "x", scope: "g" }), 403);
    assert.equal(await post(developer, mine), 403);
    assert.equal(await post(null, mine), 401);
    assert.equal(await post(maintainer, mine), 201);
    const get = async (authorization: string | null, path: string) =>
      (await call(`GET ${labels}${path}`, { authorization })).status;
    assert.equal(await get(developer, "?scope=p&project_id=2"), 200);
    assert.equal(await get(nonMember, "?scope=p&project_id=2"), 403);
    assert.equal(await get(nonMember, "?scope=g"), 200);
    assert.equal(await get(null, "?scope=g"), 401);
    assert.equal(await get(developer, "/1"), 200);
    assert.equal(await get(nonMember, "/1"), 403);
    assert.equal(await get(null, "/1"), 401);
    assert.equal(await get(null, "/99"), 401);
  },
);

check("an artifact gets labels and loses them", async ({ call, store }) => {
  const image = testImage("app");
  await pushImage(store, repository("library/app"), image, ["v1"]);
  await call(`POST ${labels}`, { body: { name: "tested", scope: "g" } });
  const onApp = "/api/v2.0/projects/library/repositories/app/artifacts/v1/labels";
  const add = () => call(`POST ${onApp}`, { body: { id: 1 } });
  assert.equal((await add()).status, 200);
  assert.equal(codeOf(await add()), "409 CONFLICT");
  assert.equal(codeOf(await call(`POST ${onApp}`, { body: { id: 2 } })), "404 NOT_FOUND");
  assert.equal((await call(`DELETE ${onApp}/1`)).status, 200);
  assert.equal(codeOf(await call(`DELETE ${onApp}/1`)), "404 NOT_FOUND");
});
