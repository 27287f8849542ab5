import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import type { ApiRobotPermission } from "@sampan/registry/schema";
import { loginCommand } from "../browse/commands.ts";
import { accessOf, apiPermissionsOf, durationFor, presetOf } from "./robot-access.ts";

const pull = { resource: "repository", action: "pull" };
const push = { resource: "repository", action: "push" };

test("a robot's permissions pass through the form unchanged, including unknown ones", () => {
  const permissions: ApiRobotPermission[] = [
    { kind: "system", namespace: "/", access: [{ resource: "catalog", action: "read" }] },
    { kind: "project", namespace: "web", access: [pull, push] },
    { kind: "project", namespace: "shop", access: [pull, push] },
    { kind: "project", namespace: "*", access: [{ resource: "future", action: "use" }, pull] },
    { kind: "project", namespace: "*", access: [pull, push], repositories: ["cache/**"] },
  ];
  const access = accessOf(permissions);
  assert.deepEqual(
    access.grants.map(({ projects }) => projects),
    [["web", "shop"], ["*"], ["*"]],
  );
  assert.deepEqual(
    apiPermissionsOf(access),
    permissions.map((each) => ({ repositories: [], ...each })),
  );
});

test("a project in two grants gets the permissions of both", () => {
  const grants = [
    { projects: ["web"], permissions: ["repository:pull"] },
    { projects: ["web"], permissions: ["repository:push"] },
  ];
  assert.deepEqual(apiPermissionsOf({ system: [], grants }), [
    { kind: "project", namespace: "web", access: [pull, push], repositories: [] },
  ]);
});

test("a preset matches only its exact permissions", () => {
  assert.equal(presetOf(["repository:push", "repository:pull"]), "push");
  assert.equal(presetOf(["repository:pull", "tag:delete"]), "custom");
});

test("a new expiry counts from today", () => {
  assert.equal(durationFor(30, 0), 30);
  assert.equal(durationFor(30, 100 * 86_400_000), 130);
});

test("a shell passes the robot's name to docker unchanged", () => {
  for (const name of ["robot$web+ci", "it's `a` $HOME\\+ci"]) {
    const script = `docker() { printf %s "$4"; }; ${loginCommand("docker", "localhost:5000", name)}`;
    assert.equal(execFileSync("sh", ["-c", script], { encoding: "utf8" }), name);
  }
});
