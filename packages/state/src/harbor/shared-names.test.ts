import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { withSharedNames } from "./shared-names.ts";

test("of the imported projects, the public ones that are not proxy caches have a shared name", () => {
  const vendor = { name: "vendor", public: true };
  const others = [{ name: "team" }, { name: "hub", public: true, proxy_cache: "hub" }];
  const { projects } = withSharedNames({ projects: [vendor, ...others] });
  deepEqual(projects, [{ ...vendor, shared_name: true }, ...others]);
});
