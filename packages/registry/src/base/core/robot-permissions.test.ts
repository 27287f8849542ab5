// A robot cannot be granted more than its creator has.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "./project-name.ts";
import {
  mayInProject,
  permissionsOfRole,
  type RobotGrant,
  type Role,
  type Subject,
} from "./rbac.ts";
import {
  missingFor,
  missingForRole,
  projectCatalogue,
  type WantedGrant,
} from "./robot-permissions.ts";

const team = { id: 1, name: "team" as ProjectName, public: false };
const other = { id: 2, name: "other" as ProjectName, public: false };
const whole = (role: Role) => ({ permissions: permissionsOfRole(role) });
const head: Subject = { type: "user", admin: false, grants: [whole("projectAdmin")] };

test("a project administrator may give all that there is in the project", () => {
  for (const permission of projectCatalogue) {
    assert.ok(mayInProject(head, team, permission), permission);
  }
});

const push = ["repository:push"] as const;
const inTeam: WantedGrant = { kind: "project", project: team, permissions: push };
const inOther: WantedGrant = { kind: "project", project: other, permissions: push };
const everywhere: WantedGrant = { kind: "project", project: null, permissions: push };
const system: WantedGrant = { kind: "system", permissions: ["project:create"] };
const wanted = { inTeam, inOther, everywhere, system };

function check(sentence: string, subject: Subject, given: readonly (keyof typeof wanted)[]): void {
  test(sentence, () => {
    const possible = Object.entries(wanted).filter(([, grant]) => !missingFor(subject, grant));
    assert.deepEqual(
      possible.map(([name]) => name),
      given,
    );
  });
}

const robot = (...grants: RobotGrant[]): Subject => ({ type: "robot", grants });

check("an administrator gives everything", { type: "user", admin: true, grants: [] }, [
  "inTeam",
  "inOther",
  "everywhere",
  "system",
]);
check(
  "a developer gives what it has",
  { type: "user", admin: false, grants: [whole("developer")] },
  ["inTeam", "inOther"],
);
check("a guest gives no push", { type: "user", admin: false, grants: [whole("guest")] }, []);
check("a robot of one project gives there", robot({ ...inTeam, project: team.id }), ["inTeam"]);
check("a robot of all projects gives in each", robot({ ...everywhere, project: "*" }), [
  "inTeam",
  "inOther",
  "everywhere",
]);
check("a robot of the system gives nothing in projects", robot(system), ["system"]);

test("a robot can grant only roles whose permissions it has", () => {
  const guest = [...permissionsOfRole("guest")];
  const maker = robot({ kind: "project", project: team.id, permissions: guest });
  assert.equal(missingForRole(maker, team, whole("guest")), null);
  assert.equal(missingForRole(maker, team, whole("limitedGuest")), null);
  assert.equal(missingForRole(maker, team, whole("developer")), "repository:push");
  assert.equal(missingForRole(maker, other, whole("guest")), "project:read");
  const all = robot({ kind: "project", project: "*", permissions: [...projectCatalogue] });
  assert.equal(missingForRole(all, team, whole("projectAdmin")), null);
});
