import assert from "node:assert/strict";
import { test } from "node:test";
import type { RepositoryName } from "@sampan/oci/model";
import { acrossBranches } from "./entries.core.ts";

test("a deletion that is dated in the future hides only what the same clock has created", () => {
  const of = { type: "repository", repository: "library/app" as RepositoryName } as const;
  for (const [createdMs, deletedMs, type] of [
    [10, 20, "deletion"],
    [20, 10, "repository"],
    [10, 200, "repository"],
    [150, 200, "deletion"],
  ] as const) {
    const earlier = { run: 1, entry: { ...of, createdMs } };
    const later = { run: 1, entry: { type: "deletion", of, deletedMs } } as const;
    assert.equal(acrossBranches(earlier, later, 100).entry.type, type);
  }
});
