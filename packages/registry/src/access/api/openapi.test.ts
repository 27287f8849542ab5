// Tests the OpenAPI document as client generators read it.

import assert from "node:assert/strict";
import { check } from "./testing/api-world.ts";
import { routes } from "./testing/routes.ts";

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
}

check("everybody may read what the API is", async ({ call }) => {
  const answer = await call("GET /api/v2.0/openapi.json", { authorization: null });
  assert.deepEqual([answer.status, answer.json.openapi], [200, "3.1.0"]);
  const paths: Record<string, Record<string, Operation>> = answer.json.paths;
  const ids = Object.values(paths).flatMap((path) =>
    Object.values(path).map(({ operationId }) => operationId),
  );
  assert.deepEqual(ids.sort(), routes.map(({ operation }) => operation).sort());
  assert.equal(new Set(ids).size, ids.length, "an operation has its name alone");
  for (const [path, operations] of Object.entries(paths)) {
    const named = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    for (const { operationId, parameters = [] } of Object.values(operations)) {
      const told = parameters.filter((one) => one.in === "path").map(({ name }) => name);
      assert.deepEqual(told.sort(), named.sort(), `the parameters in the path of ${operationId}`);
    }
  }
});
