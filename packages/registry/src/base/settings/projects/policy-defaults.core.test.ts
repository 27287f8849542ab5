import assert from "node:assert/strict";
import { test } from "node:test";
import { withPolicyDefaults } from "./policy-defaults.core.ts";

const on = { prevent_vul: "true" };
const off = { prevent_vul: "false" };
const strict = { prevent_vul_strict_coverage: "true", prevent_vul_unrated: "auto" };
const lenient = { prevent_vul_strict_coverage: "false", prevent_vul_unrated: "allow" };

test("a policy that is turned on is strict, unless its owner chooses otherwise", () => {
  assert.deepEqual(withPolicyDefaults(off), off);
  assert.deepEqual(withPolicyDefaults(on), { ...on, ...strict });
  assert.deepEqual(withPolicyDefaults({ ...on, ...lenient }), { ...on, ...lenient });
});
