import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { withProjectDefaults } from "./project-defaults.ts";

test("a virtual project gets no defaults, even if all its members were deleted", () => {
  const metadata = { prevent_vul: true };
  const { projects } = withProjectDefaults(
    { project_defaults: { metadata } },
    { projects: [{ name: "all", virtual_members: [] }, { name: "shop" }] },
  );
  deepEqual(
    projects?.map((project) => project.metadata),
    [undefined, metadata],
  );
});
