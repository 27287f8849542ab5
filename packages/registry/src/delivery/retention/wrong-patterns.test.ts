// Rules whose patterns cannot do what their author meant: new ones, and those already stored.

import assert from "node:assert/strict";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { repository, testImage, value } from "../../base/meta/testing/meta-world.ts";
import { createImmutableRule } from "../../content/immutability/immutable-tags.store.ts";
import { library, pushAt, ruleOf, runPolicy, setPolicy } from "./testing/retention-world.ts";

const project = "/api/v2.0/projects/library";
const policy = "/api/v2.0/retentions/1";
const immutable = `${project}/immutabletagrules`;
const keepNone = ruleOf("latestPushedK", 0);

async function push({ env, store }: Api, name: string, tags: readonly string[]): Promise<void> {
  const at = { repository: repository(name), tags, nowMs: env.clock.now() };
  await pushAt(store, testImage(name), at);
}

async function matches({ call }: Api, query: Readonly<Record<string, string>> = {}) {
  return (await call(`GET ${project}/rule-matches?${new URLSearchParams(query)}`)).json;
}

check("a stored rule with a wrong pattern stops the run, and can be corrected", async (api) => {
  const { call, env, store } = api;
  await push(api, "library/app", ["v1", "v2"]);
  const [regex, prefixed, ambiguous] = [
    ruleOf("always", 0, { tags: ".*" }),
    ruleOf("always", 0, { repositories: "library/app" }),
    ruleOf("always", 0, { tags: "{stable,v.*}" }),
  ];
  let revision = 0;
  for (const wrong of [regex, prefixed, ambiguous]) {
    await setPolicy({ env, calm: store }, [keepNone, wrong]);
    const run = runPolicy(env, { store, revision: ++revision });
    await assert.rejects(run, /before any deletion; correct retention rule 2: .*; use "/);
  }
  assert.equal((await matches(api)).tags, 2);

  await setPolicy({ env, calm: store }, [regex, prefixed]);
  const save = async (...rules: object[]) =>
    (await call(`PUT ${policy}`, { body: { rules } })).text;
  const right = ruleOf("always", 0, { tags: "v*" });
  assert.equal(await save(regex, prefixed, right), "");
  assert.match(await save(regex, ambiguous), /retention rule 2: the tag pattern/);
  assert.match(await save(regex, ruleOf("latestPushedK", 1, { tags: ".*" })), /retention rule 2/);
  assert.equal(await save({ ...regex, disabled: true }, right), "");
  assert.match(await save(regex, right), /retention rule 1: the tag pattern/);
  assert.equal((await runPolicy(env, { store, revision: revision + 3 }))?.retained, 1);
});

check("a stored immutability rule that protects nothing stops retention", async (api) => {
  const { call, env, store } = api;
  await push(api, "library/app", ["v1"]);
  await setPolicy({ env, calm: store }, [keepNone]);
  const rule = {
    disabled: false,
    repositories: { pattern: "library/app", excludes: false },
    tags: { pattern: "v*", excludes: false },
  };
  value(await createImmutableRule(store, { project: library, actor: "ann", nowMs: 0, rule }));
  await assert.rejects(runPolicy(env, { store }), /correct tag immutability rule 1: .*use "app"/);
  assert.equal((await matches(api)).tags, 1);

  const [body] = (await call(`GET ${immutable}`)).json;
  assert.match(body.problem, /patterns omit the project/);
  assert.equal(
    (await call(`PUT ${immutable}/1`, { body: { ...body, disabled: true } })).status,
    200,
  );
  assert.equal((await call(`PUT ${immutable}/1`, { body })).status, 400);
  assert.equal((await call(`POST ${immutable}`, { body })).status, 400);
  assert.equal((await runPolicy(env, { store }))?.deletedTags, 1);

  await push(api, "library/library/app", ["v1"]);
  assert.equal((await call(`PUT ${immutable}/1`, { body })).status, 200);
});

check("the tags that a rule matches are counted", async (api) => {
  await push(api, "library/app", ["v1", "v2-rc", "dev"]);
  await push(api, "library/team/web", ["v1"]);
  assert.deepEqual(await matches(api, { tags: "v*" }), {
    tags: 3,
    repositories: 2,
    complete: true,
  });
  const narrow = { tags: "v*", except_tags: "*-rc", except_repositories: "team/**" };
  assert.deepEqual(await matches(api, narrow), { tags: 1, repositories: 1, complete: true });
  assert.match((await matches(api, { except_tags: "^dev" })).problem, /use "dev"/);
  const all = "GET /api/v2.0/replication/rule-matches?repositories=";
  assert.equal((await api.call(`${all}library/*`)).json.tags, 3);
  assert.match((await api.call(`${all}app`)).json.problem, /starts with its project/);
});
