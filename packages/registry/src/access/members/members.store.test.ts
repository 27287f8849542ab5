// Members: the two records of a membership stay consistent, and neither outlives its project.

import assert from "node:assert/strict";
import test from "node:test";
import type { ProjectName } from "../../base/core/project-name.ts";
import {
  failure,
  type MetaWorld,
  nowMs,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import { createUser } from "../users/users.store.ts";
import {
  addMember,
  listMembers,
  listMemberships,
  removeMember,
  setMemberRole,
} from "./members.store.ts";

const project = "team" as ProjectName;
const by = { actor: "admin", nowMs };

async function addPerson({ store }: MetaWorld, name: string): Promise<number> {
  const profile = { name, email: `${name}@example.com`, realName: "", comment: "" };
  return value(await createUser(store, { ...profile, admin: false, passwordHash: "", ...by })).id;
}

test("a member is added, changed and removed, once", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    value(await createProject(store, { name: project, public: false, ownerId: 1, ...by }));
    const userId = await addPerson(meta, "ann");
    const member = { project, userId, ...by };
    value(await addMember(store, { ...member, role: "guest" }));
    assert.equal(failure(await addMember(store, { ...member, role: "guest" })), "member-exists");
    value(await setMemberRole(store, { ...member, role: "developer" }));
    const roles = async () =>
      (await read((reader) => listMembers(reader, project))).map(({ role }) => role);
    assert.deepEqual(await roles(), ["projectAdmin", "developer"]);
    const found = await read((reader) => listMemberships(reader, userId));
    assert.deepEqual(found, [{ project, role: "developer" }]);
    value(await removeMember(store, member));
    assert.equal(failure(await removeMember(store, member)), "member-unknown");
    assert.deepEqual(await roles(), ["projectAdmin"]);
  }));

test("a member cannot be added if the user or the project does not exist", () =>
  withMeta({}, async ({ store }) => {
    const member = { project, userId: 1, role: "guest", ...by } as const;
    assert.equal(failure(await addMember(store, member)), "project-unknown");
    assert.equal(failure(await addMember(store, { ...member, userId: 9 })), "user-unknown");
    assert.equal(failure(await setMemberRole(store, member)), "member-unknown");
  }));

test("a new project of an old name has none of its members", () =>
  withMeta({}, async (meta) => {
    const { store, env, read } = meta;
    value(await createProject(store, { name: project, public: false, ...by }));
    const userId = await addPerson(meta, "ann");
    value(await addMember(store, { project, userId, role: "maintainer", ...by }));
    value(await deleteProject(env, store, { name: project, actor: "admin" }));
    value(await createProject(store, { name: project, public: false, ...by }));
    assert.deepEqual(await read((reader) => listMembers(reader, project)), []);
    assert.deepEqual(await read((reader) => listMemberships(reader, userId)), []);
  }));
