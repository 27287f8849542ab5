// Robots: the two records of a robot stay consistent, and neither outlives its project.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import {
  failure,
  type MetaWorld,
  nowMs,
  overlapped,
  undeterminedOnce,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import type { Project } from "../../base/settings/projects/projects.store.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import {
  changeRobot,
  createRobot,
  deleteRobot,
  expiryOf,
  findRobot,
  findRobotByName,
  listRobots,
  nameInSystem,
  type RobotCreation,
} from "./robots.store.ts";

const by = { actor: "admin", nowMs };
const team = "team" as ProjectName;

function robot(name: string, project: Project | null): RobotCreation {
  return {
    name,
    project: project === null ? null : { id: project.id, name: project.name },
    description: "",
    durationDays: 30,
    disabled: false,
    grants: [],
    secretHash: "",
    creator: { type: "user", id: 1 },
    ...by,
  };
}

const makeTeam = async ({ store }: MetaWorld) =>
  value(await createProject(store, { name: team, public: false, ...by }));

test("a robot is made, found by name, changed and removed, once", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const project = await makeTeam(meta);
    const { id } = value(await createRobot(store, robot("ci", project)));
    value(await createRobot(store, robot("ci", null)));
    assert.equal(failure(await createRobot(store, robot("ci", project))), "robot-exists");
    const found = await read((reader) => findRobotByName(reader, project, "ci"));
    assert.ok(found !== null);
    assert.deepEqual([found.id, nameInSystem(found)], [id, "team+ci"]);
    assert.equal(expiryOf(found), nowMs / 1000 + 30 * 86_400);
    value(await changeRobot(store, { id, disabled: true, durationDays: -1, ...by }));
    const [changed] = await read((reader) => listRobots(reader, project));
    assert.ok(changed !== undefined);
    assert.deepEqual([changed.disabled, expiryOf(changed)], [true, null]);
    value(await deleteRobot(store, { id, ...by }));
    assert.equal(failure(await deleteRobot(store, { id, ...by })), "robot-unknown");
    assert.deepEqual(await read((reader) => listRobots(reader, project)), []);
  }));

test("a save that began before a limit was set does not remove it", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const project = await makeTeam(meta);
    const whole = {
      kind: "project",
      project: project.id,
      permissions: ["repository:pull"],
    } as const;
    const seen = value(await createRobot(store, { ...robot("ci", project), grants: [whole] }));
    const limit = { id: seen.id, grants: [{ ...whole, repositories: ["app"] }], ...by };
    value(await changeRobot(store, limit, seen));
    const stale = await changeRobot(store, { ...limit, grants: [whole] }, seen);
    assert.equal(failure(stale), "limits-changed");
    assert.deepEqual((await read((reader) => findRobot(reader, seen.id)))?.grants, limit.grants);
    value(await changeRobot(store, limit, seen));
  }));

test("a deleted project takes its robots along, however many, and no new one has them", () =>
  withMeta({}, async (meta) => {
    const { store, env, read } = meta;
    const before = await makeTeam(meta);
    const ids: number[] = [];
    for (let count = 0; count < 201; count += 1) {
      ids.push(value(await createRobot(store, robot(`r${count}`, before))).id);
    }
    value(await deleteProject(env, store, { name: team, actor: "admin" }));
    const after = await makeTeam(meta);
    assert.deepEqual(await read((reader) => listRobots(reader, after)), []);
    for (const id of ids) assert.equal(await read((reader) => findRobot(reader, id)), null);
    assert.equal(failure(await createRobot(store, robot("late", before))), "project-unknown");
  }));

test("an undetermined commit creates one robot, whether or not it was applied", () =>
  withMeta({}, async ({ store, read }) => {
    for (const committed of [true, false]) {
      const unsure = undeterminedOnce(store, committed, async () => undefined);
      value(await createRobot(unsure, robot(`r${committed}`, null)));
    }
    assert.equal((await read((reader) => listRobots(reader, null))).length, 2);
  }));

test("no robot is made in a project that is deleted meanwhile", () =>
  withMeta({}, async (meta) => {
    const { store, calm, env, read } = meta;
    const project = await makeTeam(meta);
    const late = overlapped(calm, async () => {
      value(await deleteProject(env, store, { name: team, actor: "admin" }));
    });
    assert.equal(failure(await createRobot(late, robot("ci", project))), "project-unknown");
    assert.deepEqual(await read((reader) => listRobots(reader, project)), []);
  }));
