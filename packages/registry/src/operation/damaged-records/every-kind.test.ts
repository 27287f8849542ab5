// Damages a record of every table. Kinds that the fixture does not write get a made-up key.

import assert from "node:assert/strict";
import type { Entry, Key } from "@sampan/kv/txn";
import { KeyReader } from "../../base/meta/key-segments.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import type { AnyTable } from "../../base/meta/table-list.ts";
import { entriesOf } from "../../base/meta/testing/invariants.ts";
import { digestOf, repository } from "../../base/meta/testing/meta-world.ts";
import {
  type BinApi,
  checkApi,
  immutableRule,
  pushSigned,
} from "../../projects/undo/testing/restore-world.ts";
import { findUnreadable } from "../storage/unreadable-records.store.ts";
import { tableOf, tables } from "../tables.ts";
import { whyUnreadable } from "./records.store.ts";

class SampleKey extends KeyReader {
  override text = () => "sample";
  override digest = () => digestOf("sample");
  override u8 = () => 1;
  override u32 = () => 77;
  override u64 = () => 77n;
  override falling = () => 77;
  override rest = () => "sample";
}

const sampleKey = (table: AnyTable) =>
  table.key(table.spec.key.decode(new SampleKey(new Uint8Array(), 0)));
const garbage = [Buffer.from('{"v":1,"cut'), Buffer.of(1), Buffer.of(0xff), Buffer.of()];
const hex = (key: Key) => Buffer.from(key).toString("hex");

async function populate({ must, store }: BinApi): Promise<void> {
  const target = { type: "http", address: "http://127.0.0.1:9/" };
  const access = [{ resource: "repository", action: "pull" }];
  await must("POST /projects", { project_name: "closed", storage_limit: 1e9 });
  const project = await must("GET /projects/closed");
  for (const name of ["v1", "old"]) await pushSigned(store, name, { to: repository("closed/app") });
  const zoe = {
    username: "zoe",
    password: "Passw0rd-of-zoe",
    email: "z@example.com",
    realname: "Z",
  };
  const requests: Readonly<Record<string, object>> = {
    users: zoe,
    roles: { name: "auditor", permissions: ["repository:pull"] },
    labels: { name: "approved", scope: "g" },
    robots: {
      name: "ci",
      level: "project",
      duration: -1,
      permissions: [{ kind: "project", namespace: "closed", access }],
    },
    "projects/closed/members": { role_id: 2, member_user: { username: "zoe" } },
    "projects/closed/immutabletagrules": immutableRule,
    "projects/closed/repositories/app/artifacts/v1/labels": { id: 1 },
    "projects/closed/webhook/policies": {
      name: "hook",
      enabled: false,
      event_types: ["PUSH_ARTIFACT"],
      targets: [target],
    },
    retentions: {
      algorithm: "or",
      scope: { level: "project", ref: project.project_id },
      trigger: { kind: "Schedule", settings: { cron: "" } },
      rules: [{ ...immutableRule, action: "retain", template: "always" }],
    },
  };
  for (const [path, body] of Object.entries(requests)) await must(`POST /${path}`, body);
  await must("PUT /configurations", { token_expiration: 20 });
  await must("DELETE /projects/closed/repositories/app/artifacts/old");
}

const lists = [
  ...["projects", "users", "roles", "robots", "registries", "quotas", "labels?scope=g"],
  ...["usergroups", "scanners", "replication/policies", "configurations", "statistics"],
  ...[
    "members",
    "immutabletagrules",
    "webhook/policies",
    "trash",
    "repositories/app/artifacts",
  ].map((list) => `projects/closed/${list}`),
];

checkApi("a damaged record of every kind is named, with a remedy that works", async (api) => {
  const { store, ask, call, must } = api;
  await populate(api);
  const readAll = () => withSnapshot(store, (reader) => entriesOf(reader, "S"));
  const sound = await readAll();
  async function undo(): Promise<void> {
    const now = new Map((await readAll()).map((entry) => [hex(entry.key), entry]));
    await store.transact(async (transaction) => {
      for (const { key } of now.values()) transaction.delete(key);
      for (const { key, value } of sound) transaction.put(key, value);
    });
    api.auth.revalidate();
  }

  async function damageAndRepair(table: AnyTable, stored: Entry | undefined, value: Buffer) {
    const key = stored?.key ?? sampleKey(table);
    await store.transact(async (transaction) => transaction.put(key, value));
    api.auth.revalidate();
    const find = async () =>
      (await withSnapshot(store, (reader) => findUnreadable(reader, key, 1))).found.find(
        (each) => each.key !== undefined && hex(each.key) === hex(key),
      );
    const { detail = "" } = (await find()) ?? {};
    const { name, repair } = table.spec;
    // A record that nothing uses need not be reported.
    if (detail === "" && stored === undefined && typeof name !== "string") return;
    assert.match(detail, /^cannot read the record of \w.+; \w/);
    assert.doesNotMatch(detail, /undefined|\[object/);
    // unreadable-records.store.test.ts follows the advice.
    if (typeof repair === "object") return assert.ok(detail.endsWith(repair.advice));

    await must("POST /system/store/repair-record", { key: detail.split("repair-record ")[1] });
    api.auth.revalidate();
    assert.equal(await find(), undefined);
    if (stored === undefined && table.idOf(key) !== null) return;
    for (const list of lists) await must(`GET /${list}`);
    const image = "/projects/closed/repositories/app/artifacts/v1";
    assert.equal((await call(`GET /api/v2.0${image}`, { authorization: null })).status, 401);
    assert.ok([403, 412].includes((await ask(`DELETE ${image}`)).status), "it is not immutable");
  }

  const failures: string[] = [];
  let damaged = 0;
  for (const table of tables) {
    // Any bytes are a valid value of an index.
    const value = garbage.find((bytes) => whyUnreadable(table, bytes)?.isNewer === false);
    if (value === undefined) continue;
    damaged += 1;
    const stored = sound.findLast(({ key }) => tableOf(key) === table);
    await damageAndRepair(table, stored, value).catch((error: Error) =>
      failures.push(`${JSON.stringify(table.prefix)} ${table.spec.name}: ${error.message}`),
    );
    await undo();
  }
  assert.deepEqual(failures, []);
  assert.ok(damaged > tables.length / 2);
});

checkApi("only a damaged record is repaired, and only by an administrator", async (api) => {
  const key = Buffer.from("SPlibrary\0");
  const repair = async (text = key.toString("base64url"), authorization?: string) =>
    (await api.ask("POST /system/store/repair-record", { key: text }, authorization)).status;
  const put = (text: string) => api.store.transact(async (at) => at.put(key, Buffer.from(text)));
  const { authorization } = await api.addUser("zoe");
  assert.deepEqual([await repair(), await repair("U3o"), await repair("a b")], [412, 404, 400]);
  await put('{"v":99}');
  assert.equal(await repair(), 412);
  await put("{");
  assert.deepEqual([await repair(undefined, authorization), await repair()], [403, 200]);
});
