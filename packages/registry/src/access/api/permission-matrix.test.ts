// Tests every operation with every kind of caller over HTTP, against testing/permission-matrix.txt.
// A new operation needs a row in that table.

import assert from "node:assert/strict";
import test from "node:test";
import { projectCatalogue, systemCatalogue } from "../../base/core/robot-permissions.ts";
import { withImpliedPermissions } from "../../base/schema/index.ts";
import { roleCatalogue } from "../roles/custom-role.ts";
import {
  makeCustomMember,
  makeLimitedUser,
  makePeople,
  makeRobot,
  makeTargets,
  withRegistry,
} from "./testing/matrix-world.ts";
import { callers, type MatrixRow, readMatrix } from "./testing/permission-matrix.ts";
import {
  operations,
  requestFor,
  type SampleRequest,
  type Targets,
} from "./testing/sample-requests.ts";

const rows = readMatrix();

test("every operation served has a row, and every row an operation", () => {
  const named = new Set(rows.map(({ name }) => (name.includes(" ") ? name : name.split("/")[0])));
  assert.deepEqual(
    operations.filter((operation) => !named.has(operation)),
    [],
    "add rows to access/api/testing/permission-matrix.txt",
  );
  assert.deepEqual(
    [...named].filter((name) => !operations.includes(name ?? "")),
    [],
    "these rows are of no operation",
  );
});

test("each caller is answered as the table says", () =>
  withRegistry(async (world) => {
    const people = await makePeople(world);
    const wrong: string[] = [];
    for (const row of rows) {
      for (const project of [world.team, world.library]) {
        const expected = project.public ? row.public : row.private;
        if (expected === null) continue;
        const request = requestOf(row, await makeTargets(world, project));
        for (const [index, caller] of callers.entries()) {
          const answer = await world.ask(request, people[caller]);
          if (answer === expected[index]) continue;
          const where = `${row.name}, ${caller} in ${project.name}`;
          wrong.push(`${where}: ${answer} instead of ${expected[index]}`);
        }
      }
    }
    assert.deepEqual(wrong, []);
  }));

test("a limited member has its role in its repositories, and is a non-member elsewhere", () =>
  withRegistry(async (world) => {
    const inside = await makeLimitedUser(world, ["app", "none"]);
    const outside = await makeLimitedUser(world, ["other/**"]);
    const wrong: string[] = [];
    for (const project of [world.team, world.library]) {
      const targets = await makeTargets(world, project);
      for (const row of rows) {
        const results = project.public ? row.public : row.private;
        if (results === null) continue;
        const request = requestOf(row, targets);
        const check = async (login: string, isMember: boolean) => {
          const answer = await world.ask(request, login);
          const expected = results[callers.indexOf(isMember ? "projectAdmin" : "user")];
          if (answer !== expected)
            wrong.push(`${row.name} in ${project.name}: ${answer}, not ${expected}`);
        };
        await check(outside, row.isFiltered);
        if (/(\/repositories|^\/v2\/\w+)\/(app|none)\b/.test(request.path))
          await check(inside, true);
      }
    }
    assert.deepEqual(wrong, []);
  }));

test("a robot needs one of the permissions that the table names, and no other helps", () =>
  withRegistry(async (world) => {
    const wrong: string[] = [];
    for (const row of rows) {
      const request = requestOf(row, await makeTargets(world, world.team));
      const check = async (permissions: readonly string[], expected: string, what: string) => {
        const answer = await world.ask(request, await makeRobot(world, permissions));
        if (answer !== expected) wrong.push(`${row.name}, ${what}: ${answer}, not ${expected}`);
      };
      const needed = typeof row.robots === "string" ? [] : row.robots;
      if (row.robots === "anybody") {
        await check(["/catalog:read"], "ok", "a robot with little");
        continue;
      }
      const others = everyPermission.filter((permission) => !needed.includes(permission));
      await check(others, "403", "a robot with all others");
      for (const permission of needed) await check([permission], "ok", `with ${permission} alone`);
    }
    assert.deepEqual(wrong, []);
  }));

test("a custom role needs one of the project permissions that the table names, and no other helps", () =>
  withRegistry(async (world) => {
    const memberWith = await makeCustomMember(world);
    const wrong: string[] = [];
    for (const row of rows) {
      const request = requestOf(row, await makeTargets(world, world.team));
      const resultOf = (caller: (typeof callers)[number]) => row.private[callers.indexOf(caller)];
      const check = async (
        permissions: readonly string[],
        expected: string | undefined,
        what: string,
      ) => {
        const answer = await world.ask(request, await memberWith(permissions));
        if (answer !== expected) wrong.push(`${row.name}, ${what}: ${answer}, not ${expected}`);
      };
      const needed =
        typeof row.robots === "string" ? [] : row.robots.filter((each) => roleCatalogue.has(each));
      const others = [...roleCatalogue].filter((each) => !needed.includes(each));
      await check([], resultOf("user"), "with none");
      await check(others, resultOf(needed.length > 0 ? "user" : "projectAdmin"), "with all others");
      for (const each of needed) await check(withImpliedPermissions([each]), "ok", `with ${each}`);
    }
    assert.deepEqual(wrong, []);
  }));

const everyPermission = [
  ...projectCatalogue,
  ...[...systemCatalogue].map((permission) => `/${permission}`),
];

function requestOf(row: MatrixRow, targets: Targets): SampleRequest {
  const request = requestFor(row.name, targets);
  assert.ok(request !== null, `${row.name} is no operation`);
  return request;
}
