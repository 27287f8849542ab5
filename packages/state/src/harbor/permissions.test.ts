import { deepEqual, match } from "node:assert/strict";
import { test } from "node:test";
import { translatePermissions } from "./permissions.ts";

/** A permission is written `PROJECT RESOURCE:ACTION [EFFECT]`. */
function translated(...lines: string[]): string[] {
  const permissions = lines.map((line) => {
    const [namespace = "", resource = "", action = "", effect = ""] = line.split(/[ :]/);
    return {
      kind: "project" as const,
      namespace,
      access: [{ resource, action, effect: effect as "allow" }],
    };
  });
  const missing: string[] = [];
  const grants = translatePermissions({ permissions }, ["a", "b"], (type) => {
    if (type === "missing") missing.push(type);
  });
  const names = grants.flatMap(({ namespace, access }) =>
    access.map(({ resource, action }) => `${namespace} ${resource}:${action}`),
  );
  return [...names, ...missing];
}

test("wildcards and denials become a list of what they allow", () => {
  deepEqual(translated("a tag:*"), ["a tag:create", "a tag:list", "a tag:delete"]);
  deepEqual(translated("a *:push", "a helm-chart:read"), ["a repository:push"]);
  deepEqual(translated("a tag:*", "* tag:delete deny"), ["a tag:create", "a tag:list"]);
  deepEqual(translated("* tag:list", "* log:list", "a log:* deny"), ["* tag:list", "b log:list"]);
  deepEqual(translated("a tag:list", "a log:list other"), ["a tag:list"]);
});

test("a permission that cannot be kept is missing, and no other is given instead", () => {
  deepEqual(translated("a tag:list", "a robot:update"), ["a tag:list", "missing"]);
  deepEqual(translated("a repository:push", "a repository:pull deny"), ["missing", "missing"]);
});

test("a permission on every project itself denies all of its action, and what it allows is reported", () => {
  deepEqual(translated("a tag:*", "* project:delete deny"), ["a tag:create", "a tag:list"]);
  const access = [{ resource: "project", action: "delete" }];
  const permissions = [{ kind: "project" as const, namespace: "*", access }];
  const remarks: string[] = [];
  const grants = translatePermissions({ permissions }, [], (_, text) => remarks.push(text));
  deepEqual(grants, permissions);
  match(remarks.join(), /also allows these.* repository:delete/);
});
