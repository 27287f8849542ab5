import assert from "node:assert/strict";
import test from "node:test";
import { compileLazily } from "./lazy-validators.ts";

test("a string with a thousands separator is not coerced to a smaller number", () => {
  const properties = { tag: { type: "string" }, storage: { type: "integer" } };
  const schema = { type: "object", properties: { hard: { type: "object", properties } } };
  const validate = compileLazily({ schema, method: "PUT", url: "/" });
  const refused = JSON.stringify(validate({ hard: { storage: "5.000" } }));
  assert.match(refused, /"\/hard\/storage".*write 5000 or 5\)/);
  assert.notEqual(validate({ hard: { storage: "5,000" } }), true);
  const body = { hard: { storage: "5000", tag: "5.000" } };
  assert.equal(validate(body), true);
  assert.deepEqual(body, { hard: { storage: 5000, tag: "5.000" } });
});
