// Quotas over HTTP. Each response is checked against Harbor's API specification.

import assert from "node:assert/strict";
import { type Api, admin, check, codeOf, type Given } from "../../access/api/testing/api-world.ts";
import { readHarborFile } from "../../access/api/testing/harbor-file.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";

const quotas = "/api/v2.0/quotas";
const projects = "/api/v2.0/projects";
const harbor = readHarborFile();

/** Like `call`, but fails if the response does not match Harbor's specification. */
async function ask({ call }: Api, what: string, given: Given = {}) {
  const answer = await call(what, given);
  const [method = "GET", url = ""] = what.split(" ", 2);
  assert.deepEqual(harbor?.faults({ method, url, ...answer }) ?? [], []);
  return answer;
}

async function createWith(api: Api, name: string, limit?: number): Promise<number> {
  const body = { project_name: name, ...(limit === undefined ? {} : { storage_limit: limit }) };
  const created = await api.call(`POST ${projects}`, { body });
  assert.equal(created.status, 201);
  return Number(created.headers.get("location")?.split("/").at(-1));
}

const image = testImage("one");
const imageBytes = image.bytes.length + image.blobs.length * 7;

check("a project has the quota that it was created with", async (api) => {
  const id = await createWith(api, "small", 5_000);
  await pushImage(api.store, repository("small/app"), image, ["latest"]);
  const { json } = await ask(api, `GET ${quotas}/${id}`);
  assert.deepEqual(
    [json.id, json.ref, json.hard, json.used],
    [id, { id, name: "small", owner_name: "admin" }, { storage: 5_000 }, { storage: imageBytes }],
  );
});

check("quotas are filtered and sorted by project name", async (api) => {
  for (const name of ["team-a", "team-b", "other"]) await createWith(api, name);
  const { json } = await ask(api, `GET ${quotas}?name=TEAM-&sort=name`);
  assert.deepEqual(
    json.map(({ ref }: { ref: { name: string } }) => ref.name),
    ["team-a", "team-b"],
  );
});

check("who says nothing gets what is set for all projects", async (api) => {
  const body = { storage_per_project: 7_000 };
  await api.call("PUT /api/v2.0/configurations", { body });
  for (const limit of [undefined, 0]) {
    const id = await createWith(api, `said-${limit}`, limit);
    assert.equal((await ask(api, `GET ${quotas}/${id}`)).json.hard.storage, 7_000);
  }
  const id = await createWith(api, "without", -1);
  assert.equal((await ask(api, `GET ${quotas}/${id}`)).json.hard.storage, -1);
});

check("a limit is set, changed and taken away", async (api) => {
  const id = await createWith(api, "some");
  await pushImage(api.store, repository("some/app"), image, ["latest"]);
  for (const storage of [9_000, 10, -1]) {
    assert.equal(
      (await ask(api, `PUT ${quotas}/${id}`, { body: { hard: { storage } } })).status,
      200,
    );
    const { json } = await ask(api, `GET ${quotas}/${id}`);
    assert.deepEqual([json.hard.storage, json.used.storage], [storage, imageBytes]);
  }
});

check("what is no limit is refused with a word about it", async (api) => {
  const refuse = async (body: unknown, word: RegExp) => {
    const answer = await ask(api, `PUT ${quotas}/1`, { body });
    assert.equal(codeOf(answer), "400 BAD_REQUEST");
    assert.match(answer.json.errors[0].message, word);
  };
  await refuse({}, /hard\.storage is required/);
  await refuse({ hard: {} }, /hard\.storage is required/);
  await refuse({ hard: null }, /hard\.storage is required/);
  await refuse({ hard: { count: 5 } }, /unknown resource count/);
  await refuse({ hard: { storage: 0 } }, /1 to/);
  await refuse({ hard: { storage: -2 } }, /1 to/);
  await refuse({ hard: { storage: 2 ** 50 + 1 } }, /1 to/);
  await refuse({ hard: { storage: 1.5 } }, /must be a whole number/);
  const body = { hard: { storage: 5 } };
  assert.equal(codeOf(await ask(api, `PUT ${quotas}/99`, { body })), "404 NOT_FOUND");
  assert.equal(codeOf(await ask(api, `GET ${quotas}/99`)), "404 NOT_FOUND");
});

check("the list is filtered, sorted and paged", async (api) => {
  const small = await createWith(api, "small", 5);
  await createWith(api, "large", 500);
  const names = async (query: string) => {
    const { json } = await ask(api, `GET ${quotas}?${query}`);
    return json.map((quota: { ref: { name: string } }) => quota.ref.name).join(" ");
  };
  assert.match(await names("sort=hard.storage"), /^small large /);
  assert.match(await names("sort=-hard.storage"), / large small$/);
  assert.match(await names("sort=nothing,-creation_time"), /^large small /);
  assert.equal(await names(`reference=project&reference_id=${small}`), "small");
  assert.equal(await names("reference=group"), "");
  assert.equal(await names("reference_id=99"), "");
  const page = await ask(api, `GET ${quotas}?page=2&page_size=1&sort=hard.storage`);
  assert.equal(page.headers.get("x-total-count"), "4");
  assert.equal(page.json[0].ref.name, "large");
});

check("only administrators see and set quotas", async (api) => {
  const { authorization } = await api.addUser("ann");
  for (const what of [`GET ${quotas}`, `GET ${quotas}/1`, `PUT ${quotas}/1`]) {
    const body = what.startsWith("PUT") ? { body: { hard: { storage: 5 } } } : {};
    assert.equal(codeOf(await ask(api, what, { authorization, ...body })), "403 FORBIDDEN");
    assert.equal((await ask(api, what, { authorization: null, ...body })).status, 401);
    assert.equal((await ask(api, what, { authorization: admin, ...body })).status, 200);
  }
});

check("the list shows the usage of a project without a limit at once", async (api) => {
  const used = async () => (await ask(api, `GET ${quotas}?name=team`)).json[0].used.storage;
  await pushImage(api.store, repository("team/app"), image, ["latest"]);
  assert.equal(await used(), imageBytes);
  await api.call(`DELETE ${projects}/team/repositories/app`);
  assert.equal(await used(), 0);
});
