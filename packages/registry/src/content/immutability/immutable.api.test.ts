// Creating and deleting tags over HTTP, and their protection by immutability rules.

import assert from "node:assert/strict";
import type { Api } from "../../access/api/testing/api-world.ts";
import { check, codeOf } from "../../access/api/testing/api-world.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";

const project = "/api/v2.0/projects/library";
const rules = `${project}/immutabletagrules`;
const artifacts = `${project}/repositories/app/artifacts`;
const image = testImage("app");

const push = ({ store }: Api) => pushImage(store, repository("library/app"), image, ["v1"]);

/** As harbor-cli sends it. */
const body = {
  scope_selectors: { repository: [{ decoration: "repoMatches", pattern: "**" }] },
  tag_selectors: [{ decoration: "matches", pattern: "v*" }],
};

check("a tag is made once, listed with its state, and deleted", async (api) => {
  const { call } = api;
  await push(api);
  const made = await call(`POST ${artifacts}/v1/tags`, { body: { name: "new" } });
  assert.equal(made.status, 201);
  assert.equal(made.headers.get("location"), `${artifacts}/v1/tags/new`);
  const again = await call(`POST ${artifacts}/${image.digest}/tags`, { body: { name: "new" } });
  assert.equal(codeOf(again), "409 CONFLICT");
  const wrong = await call(`POST ${artifacts}/v1/tags`, { body: { name: "no tag" } });
  assert.equal(codeOf(wrong), "400 BAD_REQUEST");
  await call(`POST ${rules}`, { body });
  const listed = await call(`GET ${artifacts}/v1/tags?with_immutable_status=true`);
  const states = listed.json.map((tag: { name: string; immutable: boolean }) => [
    tag.name,
    tag.immutable,
  ]);
  assert.deepEqual(states, [
    ["new", false],
    ["v1", true],
  ]);
  assert.equal((await call(`DELETE ${artifacts}/v1/tags/new`)).status, 200);
  assert.equal(codeOf(await call(`DELETE ${artifacts}/v1/tags/new`)), "404 NOT_FOUND");
});

check("what is immutable is neither deleted by tag, artifact nor repository", async (api) => {
  const { call } = api;
  await push(api);
  const made = await call(`POST ${rules}`, { body });
  assert.deepEqual([made.status, made.headers.get("location")], [201, `${rules}/1`]);
  assert.equal(codeOf(await call(`POST ${rules}`, { body })), "409 CONFLICT");
  for (const path of [
    `${artifacts}/v1/tags/v1`,
    `${artifacts}/v1`,
    `${project}/repositories/app`,
  ]) {
    const answer = await call(`DELETE ${path}`);
    assert.equal(codeOf(answer), "412 PRECONDITION", path);
    assert.match(answer.text, /configured as immutable, cannot be deleted/);
  }
  const [rule] = (await call(`GET ${rules}`)).json;
  assert.deepEqual(rule, {
    id: 1,
    priority: 0,
    disabled: false,
    action: "immutable",
    template: "immutable_template",
    tag_selectors: [{ kind: "doublestar", decoration: "matches", pattern: "v*" }],
    scope_selectors: {
      repository: [{ kind: "doublestar", decoration: "repoMatches", pattern: "**" }],
    },
  });
  const disabled = { ...rule, disabled: true };
  assert.equal(codeOf(await call(`PUT ${rules}/2`, { body: disabled })), "400 BAD_REQUEST");
  assert.equal((await call(`PUT ${rules}/1`, { body: disabled })).status, 200);
  assert.equal((await call(`DELETE ${artifacts}/v1/tags/v1`)).status, 200);
  assert.equal((await call(`DELETE ${rules}/1`)).status, 200);
  assert.equal(codeOf(await call(`DELETE ${rules}/1`)), "404 NOT_FOUND");
});

check("a rule that cannot be kept is refused", async ({ call }) => {
  const [selector] = body.tag_selectors;
  const wrong = [
    {},
    { ...body, tag_selectors: [] },
    { ...body, tag_selectors: [selector, selector] },
    { ...body, tag_selectors: [{ pattern: "[" }] },
    { ...body, tag_selectors: [{ pattern: "" }] },
    { ...body, tag_selectors: [{ ...selector, kind: "label" }] },
    { ...body, tag_selectors: [{ ...selector, decoration: "repoMatches" }] },
  ];
  for (const each of wrong) {
    assert.equal(codeOf(await call(`POST ${rules}`, { body: each })), "400 BAD_REQUEST");
  }
});
