// New user names cannot imitate other users or the audit log's own actors.

import assert from "node:assert/strict";
import test from "node:test";
import { formatRecord } from "../../base/meta/format.ts";
import { failure, nowMs, overlapped, value, withMeta } from "../../base/meta/testing/meta-world.ts";
import { garbageCollection } from "../../content/gc/collect.job.ts";
import { upgrade } from "../../operation/migrations/format/upgrade.store.ts";
import { check } from "../api/testing/api-world.ts";
import { lookAlikeKeys } from "./tables.store.ts";
import { deleteUser } from "./user-removal.store.ts";
import { addUser, changeUser, createUser, findLogin } from "./users.store.ts";

const by = { actor: "admin", nowMs };

function person(name: string) {
  return { name, email: "", realName: name, comment: "", admin: false, passwordHash: "", ...by };
}

check("a new name cannot look like an existing or a reserved one", async ({ call }) => {
  let count = 0;
  async function expect(status: number, ...names: readonly string[]): Promise<void> {
    for (const username of names) {
      count += 1;
      const email = `user${count}@example.com`;
      const body = { username, email, realname: "Name", password: "Passw0rd-of-a-user" };
      const response = await call("POST /api/v2.0/users", { body });
      assert.equal(response.status, status, `${username}: ${response.text}`);
    }
  }
  await expect(400, "anonymous", "Anonymous", "an0nymous", "HOST", garbageCollection.toLowerCase());
  await expect(409, "ADMIN", "Admin", "adrnin", "adm\u0131n", "admin\ufe0f");
  await expect(
    201,
    "paul",
    "coco",
    "ian",
    "lan",
    "jose",
    "jos\u00e9",
    "admin2",
    "\u0438\u0432\u0430\u043d",
  );
  // The last two are Cyrillic throughout.
  await expect(409, "pauI", "pau1", "PAUL", "\u0441\u043e\u0441\u043e", "\u0418\u0432\u0430\u043d");
});

test("of two look-alike names that are created concurrently, one is rejected", () =>
  withMeta({}, async ({ calm }) => {
    const slow = overlapped(calm, async () => {
      value(await createUser(calm, person("Ann")));
    });
    assert.equal(failure(await createUser(slow, person("ann"))), "name-too-similar");
  }));

test("users of an earlier release keep their names, and are protected after the migration", () =>
  withMeta({}, async ({ store, read }) => {
    const names = ["ann", "Ann", "anonymous"];
    for (const name of names) {
      await store.transact(async (transaction) => {
        const { id } = await addUser(transaction, person(name));
        for (const key of lookAlikeKeys(name, id)) transaction.delete(key);
        transaction.put(formatRecord.key(null), Uint8Array.of(2));
      });
    }
    value(await upgrade(store));
    const ids: number[] = [];
    for (const name of names) {
      const user = await read((reader) => findLogin(reader, name));
      assert.equal(user?.name, name);
      const fields = { email: `user${user.id}@example.com` };
      value(await changeUser(store, { id: user.id, fields, ...by }));
      ids.push(user.id);
    }
    // The name is free only when both users with its skeleton are deleted.
    for (const id of ids.slice(0, 2)) {
      assert.equal(failure(await createUser(store, person("ANN"))), "name-too-similar");
      value(await deleteUser(store, { id, ...by }));
    }
    value(await createUser(store, person("ANN")));
  }));
