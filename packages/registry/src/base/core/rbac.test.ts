// Tests the edge cases of the role tables.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectPermission } from "./permission.ts";
import type { ProjectName } from "./project-name.ts";
import {
  type Limit,
  mayInProject,
  mayInSystem,
  mayUseRepository,
  permissionsOfRole,
  type RobotGrant,
  type Role,
  repositoryActions,
  roleIds,
  roleOfId,
  roles,
  type Subject,
} from "./rbac.ts";

const team = { id: 1, name: "team" as ProjectName, public: false };
const open = { id: 2, name: "open" as ProjectName, public: true };
const anonymous: Subject = { type: "anonymous" };
const admin: Subject = { type: "user", admin: true, grants: [] };
const member = (role: Role | null): Subject => ({
  type: "user",
  admin: false,
  grants: role ? [{ permissions: permissionsOfRole(role) }] : [],
});
const robot = (...grants: RobotGrant[]): Subject => ({ type: "robot", grants });

test("administrators may do everything, also in a project that is not there", () => {
  for (const project of [team, open, null]) {
    for (const action of repositoryActions) assert.ok(mayUseRepository(admin, project, action));
  }
  assert.ok(mayInSystem(admin, "user:delete"));
});

test("anonymous clients can only pull from public projects", () => {
  for (const subject of [anonymous, member(null), robot()]) {
    const allowed = repositoryActions.filter((action) => mayUseRepository(subject, open, action));
    assert.deepEqual(allowed, ["pull"]);
    for (const project of [team, null]) {
      for (const action of repositoryActions) {
        assert.ok(!mayUseRepository(subject, project, action));
      }
    }
  }
});

test("each role may what the one below it may", () => {
  const rising: readonly Role[] = [
    "limitedGuest",
    "guest",
    "developer",
    "maintainer",
    "projectAdmin",
  ];
  const asked: readonly (readonly [ProjectPermission, Role])[] = [
    ["repository:pull", "limitedGuest"],
    ["member:list", "guest"],
    ["repository:push", "developer"],
    ["artifact-label:create", "developer"],
    ["artifact:delete", "maintainer"],
    ["label:create", "maintainer"],
    ["log:list", "projectAdmin"],
    ["member:create", "projectAdmin"],
    ["project:delete", "projectAdmin"],
  ];
  for (const [permission, lowest] of asked) {
    const allowed = rising.filter((role) => mayInProject(member(role), team, permission));
    assert.deepEqual(allowed, rising.slice(rising.indexOf(lowest)), permission);
  }
});

test("roles have Harbor's numbers", () => {
  for (const role of roles) assert.equal(roleOfId(roleIds[role]), role);
  assert.equal(roleOfId(6), null);
  assert.equal(roleIds.maintainer, 4);
});

test("a robot may what it was given, where it was given it", () => {
  const push = { kind: "project", permissions: ["repository:push"] } as const;
  const own = robot({ ...push, project: team.id });
  assert.ok(mayUseRepository(own, team, "push"));
  assert.ok(mayUseRepository(own, team, "pull"), "who pushes looks for what is there");
  assert.ok(!mayUseRepository(own, team, "delete"));
  assert.ok(!mayUseRepository(own, open, "push"));
  const everywhere = robot({ ...push, project: "*" });
  assert.ok(mayUseRepository(everywhere, open, "push"));
  assert.ok(mayUseRepository(everywhere, null, "push"), "it may learn that there is no project");
  assert.ok(!mayUseRepository(own, null, "push"));
  assert.ok(!mayInSystem(robot({ ...push, project: "*" }), "project:create"));
  const system = robot({ kind: "system", permissions: ["project:create"] });
  assert.ok(mayInSystem(system, "project:create"));
  assert.ok(!mayInProject(system, team, "project:read"));
});

test("a limited access token keeps what its limit allows, and anonymous access", () => {
  const limited = (subject: Subject, limit: Limit): Subject => ({ ...subject, ...{ limit } });
  const reader = limited(member("projectAdmin"), { readOnly: true, projects: null });
  assert.ok(mayUseRepository(reader, team, "pull"));
  assert.ok(mayInProject(reader, team, "member:list"));
  for (const permission of ["repository:push", "member:create", "tag:delete"] as const) {
    assert.ok(!mayInProject(reader, team, permission), permission);
  }
  const bound = limited(admin, { readOnly: false, projects: [team.name] });
  assert.ok(mayUseRepository(bound, team, "push"));
  assert.ok(mayUseRepository(bound, open, "pull"), "as anybody may");
  assert.ok(!mayUseRepository(bound, open, "push"));
  assert.ok(!mayInProject(bound, null, "project:read"));
  assert.ok(!mayInSystem(bound, "user:list"));
});
