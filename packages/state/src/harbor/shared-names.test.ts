import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { withSharedNames } from "./shared-names.ts";

test("every imported project but a proxy cache has a shared name", () => {
  const cache = { name: "hub", proxy_cache: "hub" };
  const { projects } = withSharedNames({ projects: [{ name: "vendor" }, cache] });
  deepEqual(projects, [{ name: "vendor", shared_name: true }, cache]);
});
