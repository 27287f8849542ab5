// Validation errors are worded for API users.

import assert from "node:assert/strict";
import { check } from "./testing/api-world.ts";

const api = "/api/v2.0";

const wrong: readonly (readonly [what: string, body: object | undefined, expected: string])[] = [
  [
    `DELETE ${api}/projects/team/immutabletagrules/x`,
    undefined,
    '"rule" in the path must be a whole number',
  ],
  [`GET ${api}/projects?page_size=1000`, undefined, '"page_size" in the query must be at most 100'],
  [`GET ${api}/projects?page=x`, undefined, '"page" in the query must be a whole number'],
  [`POST ${api}/robots`, { name: "ci", level: "system" }, 'the body is missing "permissions"'],
  [
    `POST ${api}/robots`,
    { name: "ci", level: "team", permissions: [] },
    '"level" in the body must be one of: system, project',
  ],
  [
    `POST ${api}/robots`,
    { name: "ci", level: "system", permissions: [] },
    '"permissions" in the body must not be empty',
  ],
  [
    `POST ${api}/robots`,
    { name: "ci", level: "system", permissions: [{ kind: "system", namespace: "/" }] },
    '"permissions.0" in the body is missing "access"',
  ],
  [
    `POST ${api}/robots`,
    { name: "x".repeat(513), level: "system", permissions: [] },
    '"name" in the body must have at most 512 characters',
  ],
  [
    `POST ${api}/robots`,
    { name: "ci", level: "system", duration: "long", permissions: [] },
    '"duration" in the body must be a whole number',
  ],
  [`PUT ${api}/configurations`, [], "the body must be an object"],
];

check("what is wrong with a request is said in the words of who sent it", async ({ call }) => {
  for (const [what, body, expected] of wrong) {
    const { status, json } = await call(what, body === undefined ? {} : { body });
    assert.deepEqual([status, json.errors[0].message], [400, expected], what);
  }
});
