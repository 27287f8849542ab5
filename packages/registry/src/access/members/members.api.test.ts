// Members over HTTP, as Harbor's clients manage them.

import assert from "node:assert/strict";
import { check, codeOf } from "../api/testing/api-world.ts";

const members = "/api/v2.0/projects/team/members";

check("a member is added by name or number, shown, changed and removed", async (api) => {
  const { call, addUser } = api;
  const ann = await addUser("ann");
  const bob = await addUser("bob");
  const byName = { role_id: 2, member_user: { username: "ann" } };
  const added = await call(`POST ${members}`, { body: byName });
  assert.equal(added.status, 201);
  assert.equal(added.headers.get("location"), `${members}/${ann.id}`);
  assert.equal(codeOf(await call(`POST ${members}`, { body: byName })), "409 CONFLICT");
  const byNumber = { role_id: 5, member_user: { user_id: bob.id }, member_group: {} };
  assert.equal((await call(`POST ${members}`, { body: byNumber })).status, 201);

  const shown = await call(`GET ${members}?page_size=1`);
  assert.equal(shown.headers.get("x-total-count"), "2");
  assert.deepEqual(shown.json, [
    {
      id: ann.id,
      project_id: 2,
      entity_id: ann.id,
      entity_name: "ann",
      entity_type: "u",
      role_id: 2,
      role_name: "developer",
    },
  ]);
  const found = (await call(`GET ${members}?entityname=bob`)).json;
  assert.deepEqual([found.length, found[0].role_name], [1, "limitedGuest"]);

  assert.equal((await call(`PUT ${members}/${bob.id}`, { body: { role_id: 4 } })).status, 200);
  assert.equal((await call(`GET ${members}/${bob.id}`)).json.role_id, 4);
  assert.equal((await call(`DELETE ${members}/${bob.id}`)).status, 200);
  for (const what of ["GET", "DELETE"]) {
    assert.equal(codeOf(await call(`${what} ${members}/${bob.id}`)), "404 NOT_FOUND");
  }
});

check("who cannot become a member is refused with a word about it", async (api) => {
  const { call, addUser } = api;
  await addUser("ann");
  const refuse = async (body: unknown, word: RegExp) => {
    const answer = await call(`POST ${members}`, { body });
    assert.equal(codeOf(answer), "400 BAD_REQUEST");
    assert.match(answer.json.errors[0].message, word);
  };
  await refuse({ role_id: 2 }, /username is required/);
  await refuse({ role_id: 2, member_user: { username: "absent" } }, /user absent not found/);
  await refuse({ role_id: 2, member_user: { user_id: 99 } }, /user 99 not found/);
  await refuse({ role_id: 2, member_group: { group_name: "all" } }, /groups need a login provider/);
  await refuse({ role_id: 6, member_user: { username: "ann" } }, /1 \(projectAdmin\)/);
});

check("only a project administrator can change a role, including their own", async (api) => {
  const { call, addUser } = api;
  const maintainer = await addUser("maintainer", "maintainer");
  const head = await addUser("head", "projectAdmin");
  const raise = { body: { role_id: 1 } };
  const own = `${members}/${maintainer.id}`;
  assert.equal(codeOf(await call(`PUT ${own}`, { ...maintainer, ...raise })), "403 FORBIDDEN");
  assert.equal((await call(`PUT ${own}`, { ...head, ...raise })).status, 200);
  assert.equal((await call(`DELETE ${members}/${head.id}`, head)).status, 200);
  assert.equal(codeOf(await call(`GET ${members}`, head)), "403 FORBIDDEN");
});
