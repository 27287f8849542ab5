import assert from "node:assert/strict";
import { test } from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { compileFilters, destinationOf } from "./filters.core.ts";

test("the destination namespace replaces leading path components", () => {
  const cases = [
    ["", 2, "a/b/c/image"],
    ["n", -1, "n/image"],
    ["n", 0, "n/a/b/c/image"],
    ["n/m", 1, "n/m/b/c/image"],
    ["n", 3, "n/image"],
    ["n", 4, "n/image"],
    ["n".repeat(250), 0, null],
  ] as const;
  for (const [destNamespace, destNamespaceReplaceCount, expected] of cases) {
    const policy = { destNamespace, destNamespaceReplaceCount };
    const name = destinationOf(policy, "a/b/c/image" as RepositoryName);
    assert.equal(name.ok ? name.value : null, expected);
  }
});

test("all tag filters must pass, and an empty one passes everything", () => {
  const { tag } = compileFilters([
    { type: "tag", value: "v*", decoration: "matches" },
    { type: "tag", value: "*-rc", decoration: "excludes" },
    { type: "tag", value: "", decoration: "excludes" },
  ]);
  assert.deepEqual(["v1", "v1-rc", "dev", ""].filter(tag), ["v1"]);
});

test("a label filter concerns artifacts that have all of its labels", () => {
  for (const decoration of ["matches", "excludes"] as const) {
    const { labels } = compileFilters([{ type: "label", value: ["a", "b"], decoration }]);
    assert.equal(labels(["b", "c", "a"]), decoration === "matches");
    assert.equal(labels(["a"]), decoration === "excludes");
  }
});
