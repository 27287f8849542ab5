import { deepEqual } from "node:assert/strict";
import test from "node:test";
import { destinationOf } from "./destination.ts";

test("a path of Harbor's portal leads to the matching page, and never out of its project", () => {
  const repositories = "/harbor/projects/7/repositories";
  for (const [from, projectId, path] of [
    ["/harbor", null, "/projects"],
    ["/account/sign-in", null, "/sign-in"],
    ["/harbor/clearing-job/audit-log-purge", null, "/admin/audit-log/purge"],
    ["/harbor/replications/4/tasks", null, "/admin/replication"],
    ["/harbor/projects/7,name=~a", null, "/projects"],
    ["/harbor/projects/7/tag-strategy/tag-retention", "7", "/retention"],
    [repositories, "7", ""],
    [`${repositories}/a%2Fb/info-tab`, "7", "/repositories/a/b"],
    [
      `${repositories}/a/artifacts-tab/depth/sha256:0a/artifacts/sha256%3A1b`,
      "7",
      "/artifacts/a@sha256:1b",
    ],
    [`${repositories}/..%2F..%2Fadmin`, "7", ""],
  ] as const) {
    deepEqual(destinationOf(from), { projectId, path }, from);
  }
});
