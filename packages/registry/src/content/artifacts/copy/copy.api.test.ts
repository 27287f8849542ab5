// Artifact copies and their permissions over HTTP.

import assert from "node:assert/strict";
import { check, codeOf } from "../../../access/api/testing/api-world.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import { pushImage, repository, testImage } from "../../../base/meta/testing/meta-world.ts";
import { setQuota } from "../../quotas/quotas.store.ts";

const copies = "/api/v2.0/projects/library/repositories/copies%252Fapp/artifacts";
const image = testImage("app");

check("an artifact is copied by tag or digest, from what the caller may read", async (api) => {
  const { call, store, addUser } = api;
  await pushImage(store, repository("team/app"), image, ["v1", "latest"]);
  const made = await call(`POST ${copies}?from=team/app:v1`);
  assert.deepEqual([made.status, made.headers.get("location")], [201, `${copies}/v1`]);
  const { json } = await call(`GET ${copies}/${image.digest}`);
  assert.deepEqual(
    json.tags.map(({ name }: { name: string }) => name),
    ["latest", "v1"],
  );
  assert.equal((await call(`POST ${copies}?from=team/app@${image.digest}`)).status, 201);
  assert.equal(codeOf(await call(`POST ${copies}?from=team/app:v2`)), "404 NOT_FOUND");
  for (const from of [
    "app",
    "team/app",
    "team/app:",
    "team/app@v1",
    "team/../x:v1",
    "team/app:a:b",
  ]) {
    const refused = await call(`POST ${copies}?from=${encodeURIComponent(from)}`);
    assert.equal(codeOf(refused), "400 BAD_REQUEST", from);
  }
  // Write access to one project must not allow copying from a project that the user cannot read.
  const { authorization } = await addUser("eve");
  const own = { project_name: "eve", metadata: { public: "false" } };
  await call("POST /api/v2.0/projects", { body: own });
  const member = { role_id: 1, member_user: { username: "eve" } };
  await call("POST /api/v2.0/projects/eve/members", { body: member });
  const mine = "/api/v2.0/projects/eve/repositories/app/artifacts";
  const stolen = await call(`POST ${mine}?from=team/app:v1`, { authorization });
  assert.equal(codeOf(stolen), "403 FORBIDDEN");
  const public_ = await call(`POST ${mine}?from=library/copies/app:v1`, { authorization });
  assert.equal(public_.status, 201);
});

check("a copy that the project may not hold, or over an immutable tag, is refused", async (api) => {
  const { call, store } = api;
  await pushImage(store, repository("team/app"), image, ["v1"]);
  const library = "library" as ProjectName;
  const quota = { project: library, estimateBytes: 0, actor: "admin", nowMs: 0 };
  await setQuota(store, { ...quota, hardBytes: 10 });
  const full = await call(`POST ${copies}?from=team/app:v1`);
  assert.equal(codeOf(full), "403 FORBIDDEN");
  assert.match(full.json.errors[0].message, /quota|limit/);
  await setQuota(store, { ...quota, hardBytes: -1 });
  await pushImage(store, repository("library/copies/app"), testImage("other"), ["v1"]);
  const rule = {
    scope_selectors: { repository: [{ pattern: "copies/**" }] },
    tag_selectors: [{ pattern: "**" }],
  };
  await call("POST /api/v2.0/projects/library/immutabletagrules", { body: rule });
  assert.equal(codeOf(await call(`POST ${copies}?from=team/app:v1`)), "412 PRECONDITION");
});

check(
  "a copy of one tag leaves the target's other tags, and fails if the tag has moved",
  async (api) => {
    const { call, store } = api;
    const other = testImage("other");
    await pushImage(store, repository("team/app"), image, ["v1", "latest"]);
    await pushImage(store, repository("library/copies/app"), other, ["latest"]);
    const copy = (tag: string) => call(`POST ${copies}?from=team/app@${image.digest}&tag=${tag}`);
    assert.equal(codeOf(await copy("v2")), "412 PRECONDITION");
    assert.equal((await call(`GET ${copies}/${image.digest}`)).status, 404);
    assert.equal((await copy("v1")).status, 201);
    assert.equal((await call(`GET ${copies}/v1`)).json.digest, image.digest);
    assert.equal((await call(`GET ${copies}/latest`)).json.digest, other.digest);
  },
);
