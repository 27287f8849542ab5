// Users, their names and their dependent records: all stay consistent under store faults and
// concurrent changes, and none outlives its user.

import assert from "node:assert/strict";
import test from "node:test";
import { strictStorm } from "@sampan/kv/txn/strict";
import type { ProjectName } from "../../base/core/project-name.ts";
import { under } from "../../base/meta/keys.ts";
import {
  failure,
  type MetaWorld,
  nowMs,
  overlapped,
  persist,
  undeterminedOnce,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import {
  accessTokens,
  createAccessToken,
  deleteAccessToken,
  listAccessTokens,
} from "../logins/access-tokens.store.ts";
import { addMember, listMemberships } from "../members/members.store.ts";
import { memberProjects } from "../members/tables.store.ts";
import { saveExternalUser } from "./external-users.store.ts";
import { userEmails, userIds } from "./tables.store.ts";
import { deleteUser } from "./user-removal.store.ts";
import { changeUser, createUser, findLogin, findUserById, listUsers } from "./users.store.ts";

const by = { actor: "admin", nowMs };

const person = (name: string, email = `${name}@example.com`) => ({
  name,
  email,
  realName: name,
  comment: "",
  admin: false,
  passwordHash: "",
  ...by,
});

const token = (userId: number, name: string) => ({
  userId,
  name,
  description: "",
  limit: null,
  secretHash: "",
  expiresMs: null,
  ...by,
});

/** Returns a message for each inconsistency. */
async function faults({ read }: MetaWorld): Promise<string[]> {
  return read(async (reader) => {
    const { users } = await listUsers(reader, { after: null, limit: 1_000 });
    const ids = new Set(users.map(({ id }) => id));
    const found: string[] = [];
    for (const user of users) {
      if ((await findUserById(reader, user.id))?.name !== user.name) found.push(`id ${user.id}`);
      const byEmail = user.email === "" ? user : await findLogin(reader, user.email);
      if (byEmail?.id !== user.id) found.push(`${user.email} is not ${user.name}'s`);
    }
    const all = (prefix: string) => reader.scan(under(prefix), { limit: 1_000 });
    const emails = await all(userEmails.prefix);
    if (emails.length !== users.filter(({ email }) => email !== "").length) found.push("emails");
    if ((await all(userIds.prefix)).length !== users.length) found.push("numbers");
    for (const { key } of await all(accessTokens.prefix)) {
      if (!ids.has(accessTokens.idOf(key).userId)) found.push("a token without a user");
    }
    for (const { key } of await all(memberProjects.prefix)) {
      if (!ids.has(memberProjects.idOf(key).id)) found.push("a member without a user");
    }
    return found;
  });
}

for (const seed of [1, 2, 3, 4]) {
  test(`users who come, change and go at once leave nothing behind (seed ${seed})`, () =>
    withMeta({ seed, rates: strictStorm }, async (meta) => {
      const { store, env } = meta;
      const { random } = env;
      const project = "team" as ProjectName;
      value(await persist(() => createProject(store, { name: project, public: false, ...by })));
      const names = ["ann", "bob", "eve"];
      const emails = ["ann@example.com", "bob@example.com", "shared@example.com"];
      const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] as T;
      const live = async (): Promise<void> => {
        for (let round = 0; round < 8; round += 1) {
          const made = await persist(() => createUser(store, person(pick(names), pick(emails))));
          const id = made.ok ? made.value.id : 2 + random.int(8);
          await persist(() => createAccessToken(store, token(id, "laptop")));
          await persist(() => addMember(store, { project, userId: id, role: "guest", ...by }));
          await persist(() => changeUser(store, { id, fields: { email: pick(emails) }, ...by }));
          if (random.int(2) === 0) await persist(() => deleteUser(store, { id, ...by }));
        }
      };
      await Promise.all([live(), live(), live(), live()]);
      await env.clock.sleep(strictStorm.lateCommitMsMax * 2);
      assert.deepEqual(await faults(meta), []);
    }));
}

test("a user with more projects than one transaction takes goes whole", () =>
  withMeta({}, async (meta) => {
    const { store, read } = meta;
    const { id } = value(await createUser(store, person("ann")));
    for (let n = 0; n < 1_100; n += 1) {
      const name = `p${n}` as ProjectName;
      value(await createProject(store, { name, public: false, ownerId: id, ...by }));
    }
    value(await deleteUser(store, { id, ...by }));
    assert.deepEqual(await read((reader) => listMemberships(reader, id)), []);
    assert.deepEqual(await faults(meta), []);
    assert.equal(failure(await deleteUser(store, { id, ...by })), "user-unknown");
  }));

test("a token that is made while its user goes is not there", () =>
  withMeta({}, async (meta) => {
    const { calm: store } = meta;
    const { id } = value(await createUser(store, person("ann")));
    const racing = overlapped(
      store,
      async () => void value(await deleteUser(store, { id, ...by })),
    );
    assert.equal(failure(await createAccessToken(racing, token(id, "laptop"))), "user-unknown");
    assert.deepEqual(await faults(meta), []);
  }));

test("who goes while making a project is no member of it", () =>
  withMeta({}, async (meta) => {
    const { calm: store } = meta;
    const { id } = value(await createUser(store, person("ann")));
    const racing = overlapped(
      store,
      async () => void value(await deleteUser(store, { id, ...by })),
    );
    const project = { name: "team" as ProjectName, public: false, ownerId: id, ...by };
    assert.equal(value(await createProject(racing, project)).ownerId, 0);
    assert.deepEqual(await faults(meta), []);
  }));

test("a user name cannot be an address that another user takes concurrently", () =>
  withMeta({}, async (meta) => {
    const { calm: store } = meta;
    const { id } = value(await createUser(store, person("ann")));
    const email = "new@example.com";
    const racing = overlapped(store, async () => {
      value(await changeUser(store, { id, fields: { email }, ...by }));
    });
    const eve = person("new@example.com", "eve@example.com");
    assert.equal(failure(await createUser(racing, eve)), "user-exists");
    assert.deepEqual(await faults(meta), []);
  }));

test("a first external login succeeds if another new user takes its id", () =>
  withMeta({}, async ({ store, calm }) => {
    let takenId = 0;
    const racing = overlapped(store, async () => {
      takenId = value(await createUser(calm, person("bob"))).id;
    });
    const id = { provider: "ldap", issuer: "directory", subject: "ann" } as const;
    const saved = await saveExternalUser(racing, { ...person("ann"), id, groupIds: [] });
    assert.equal(value(saved).id, takenId + 1);
  }));

for (const committed of [true, false]) {
  test(`who does not know whether it was done does it once (committed: ${committed})`, () =>
    withMeta({}, async (meta) => {
      const { store, read } = meta;
      const unsure = () => undeterminedOnce(store, committed, async () => undefined);
      const { id } = value(await createUser(unsure(), person("ann")));
      const made = value(await createAccessToken(unsure(), token(id, "laptop")));
      const tokens = await read((reader) => listAccessTokens(reader, id));
      assert.deepEqual(
        tokens.map((one) => one.id),
        [made.id],
      );
      value(await deleteAccessToken(unsure(), { userId: id, id: made.id, ...by }));
      value(await deleteUser(unsure(), { id, ...by }));
      assert.deepEqual(await faults(meta), []);
    }));
}
